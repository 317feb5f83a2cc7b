/**
 * Applies a function's changes beside its code to its working directory. A command has one directory
 * for both, but a function's code is a copy. An output that it writes there would otherwise be
 * collected as the old source file of that name.
 */
import { createHash } from 'node:crypto';
import { createReadStream, existsSync, lstatSync } from 'node:fs';
import { cp, mkdir, rename, rm } from 'node:fs/promises';
import { dirname, join, posix } from 'node:path';
import { sourceFilesOf } from '../../hooks/source.ts';
import type { PlacedFile } from '../../shared/messages.ts';
import type { CallHead, WrittenHead } from './messages.ts';

/**
 * A file that the function has also changed in `work` is left alone. Throws file-system errors.
 * @param home The process's own directory.
 */
export async function adoptWrittenFiles(
  { entryDirectory, byImports, byCall }: WrittenHead,
  home: string,
  work: string,
  { inputs, sourceName }: CallHead,
): Promise<void> {
  const originals = new Map(sourceFilesOf(inputs).map((file) => [file.path, file]));
  const beside = directoryAmongSources(sourceName, work);
  const called = new Set(byCall);
  for (const written of new Set([...byImports, ...byCall])) {
    const path = written.startsWith('source/')
      ? posix.relative('/source', `/${written}`)
      : posix.join(beside, posix.relative(`/${entryDirectory}`, `/${written}`));
    if (path.split('/')[0] === '..') continue;
    const original = originals.get(path);
    // A new file of an import may be a large download, which is not worth copying for every call.
    if (original === undefined && !called.has(written)) continue;
    const [from, to] = [join(home, written), join(work, path)];
    const stats = lstatSync(from, { throwIfNoEntry: false });
    if (!(await isUntouched(to, original))) continue;
    await rm(to, { force: true });
    if (stats === undefined) continue;
    await mkdir(stats.isDirectory() ? to : dirname(to), { recursive: true });
    if (stats.isDirectory()) continue;
    // The process runs no other call after one that has written, so that call's files can move.
    if (called.has(written)) await rename(from, to);
    else await cp(from, to, { verbatimSymlinks: true });
  }
}

/** Returns the directory of the function's file. The source may be a subdirectory of the pipeline's. */
function directoryAmongSources(sourceName: string, work: string): string {
  const parts = posix.normalize(sourceName).split('/').slice(0, -1);
  while (parts.length > 0 && (parts[0] === '..' || !existsSync(join(work, ...parts))))
    parts.shift();
  return posix.join('.', ...parts);
}

/** Whether a path still holds the source file that was placed there, or still holds nothing. */
async function isUntouched(path: string, original: PlacedFile | undefined): Promise<boolean> {
  const stats = lstatSync(path, { throwIfNoEntry: false });
  if (stats === undefined) return original === undefined;
  if (original?.link !== undefined) return stats.isSymbolicLink();
  if (original === undefined || original.source === '' || !stats.isFile()) return false;
  return (await digestOf(path)) === (await digestOf(original.source));
}

async function digestOf(path: string): Promise<string> {
  const hash = createHash('sha256');
  for await (const chunk of createReadStream(path)) hash.update(chunk as Buffer);
  return hash.digest('hex');
}
