/** Implements `hashFiles()` for steps, which sees the working directory as earlier steps left it. */
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { hashFilesMatcher } from '../../../core/patterns/selection.ts';
import { followFixedLinks } from '../../workdir/fixed-links.ts';
import { listPinned, withPinnedFile } from '../../workdir/isolation/pinned-files.ts';

/**
 * Returns the same digest as GitHub Actions: the SHA-256 of the SHA-256 of each matching file, or ''
 * if none matches. Links to directories are not followed.
 */
export async function hashWorkingFiles(
  work: string,
  patterns: readonly string[],
  signal: AbortSignal,
): Promise<string> {
  const matches = hashFilesMatcher(patterns);
  const total = createHash('sha256');
  // A symlink may lead to an input, which is beside the working directory.
  const root = dirname(work);
  let count = 0;
  const visit = async (prefix: string): Promise<void> => {
    signal.throwIfAborted();
    const entries = await listPinned(root, join(work, prefix));
    for (const entry of entries.toSorted((a, b) => (a.name < b.name ? -1 : 1))) {
      const path = prefix + entry.name;
      if (entry.isDirectory()) await visit(`${path}/`);
      else if (matches(path) && (await isFile(join(work, path)))) {
        total.update(
          await withPinnedFile(root, join(work, path), (file) => digestOf(file, signal)),
        );
        count += 1;
      }
    }
  };
  await visit('');
  return count === 0 ? '' : total.digest('hex');
}

async function isFile(path: string): Promise<boolean> {
  return (await stat(followFixedLinks(path)).catch(() => undefined))?.isFile() === true;
}

async function digestOf(path: string, signal: AbortSignal): Promise<Buffer> {
  const hash = createHash('sha256');
  for await (const chunk of createReadStream(path, { signal })) hash.update(chunk as Buffer);
  return hash.digest();
}
