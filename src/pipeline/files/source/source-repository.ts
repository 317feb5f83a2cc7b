/** Adds a `.git` directory to a run's source files. */
import { lstatSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { sizeText } from '../../../core/text/size.ts';
import { writeRepository, type RepositoryRequest } from '../../git/portable-repository.ts';
import { checkoutOf, GitFailure } from '../../git/run-git.ts';
import { SOURCE_BYTES_MAX } from '../../limits.ts';
import { currentBoundary } from '../../disk.ts';
import type { FoundSource } from './find-source.ts';
import { toSlashes } from './source-filter.ts';
import { SourceProblem } from './source-problem.ts';

/** The files have a fixed mode and time, so that the same checkout gives the same tree. */
const marks = { mode: 0o644, changedUs: 1e15 };

/**
 * Calls `use` with the source files plus `.git`, which exists on disk until `use` has finished.
 * @throws SourceProblem
 */
export async function withRepository<T>(
  found: FoundSource,
  history: Pick<RepositoryRequest, 'depth' | 'base' | 'lastPassed'>,
  use: (found: FoundSource) => Promise<T>,
): Promise<T> {
  const { root, files, links, folders } = found;
  if (checkoutOf(root) === undefined)
    throw new SourceProblem(`has \`git: true\`, but ${root} is not in a git checkout`);
  const isSent = (where: string): boolean =>
    files.has(where) || links.has(where) || folders.has(where);
  if (isSent('.git') || [...files.keys()].some((where) => where.startsWith('.git/')))
    throw new SourceProblem('has `git: true` and also includes `.git`', 'remove one of them');
  const checkout = currentBoundary()?.root;
  const parent = checkout === undefined ? tmpdir() : path.join(checkout, '.git');
  const target = mkdtempSync(path.join(parent, 'skein-git-'));
  try {
    await writeRepository(target, { ...history, root, isSent, isFetched: checkout !== undefined });
    return await use(withFilesOf(target, found));
  } catch (error) {
    if (error instanceof GitFailure)
      throw new SourceProblem(`cannot provide \`.git\`, because ${error.message}`);
    throw error;
  } finally {
    rmSync(target, { recursive: true, force: true });
  }
}

function withFilesOf(target: string, found: FoundSource): FoundSource {
  const files = new Map(found.files);
  let { bytes } = found;
  for (const name of readdirSync(target, { recursive: true, encoding: 'utf8' })) {
    const file = path.join(target, name);
    const there = lstatSync(file);
    if (!there.isFile()) continue;
    const { size, mtimeMs: modifiedMs, ctimeMs: changedMs, ino: inode } = there;
    const where = `.git/${toSlashes(name)}`;
    files.set(where, {
      file,
      path: where,
      size,
      executable: false,
      marks,
      modifiedMs,
      changedMs,
      inode,
    });
    bytes += size;
  }
  if (bytes > SOURCE_BYTES_MAX)
    throw new SourceProblem(
      `has ${sizeText(bytes)} with its git history; the limit is ${sizeText(SOURCE_BYTES_MAX)}`,
      'send fewer commits with `depth`',
    );
  return { ...found, files, bytes };
}
