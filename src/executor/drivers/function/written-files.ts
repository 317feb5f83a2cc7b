/**
 * Applies a function's changes beside its code to its working directory. A command has one directory
 * for both, but a function's code is a copy. An output that it writes there would otherwise be
 * collected as the old source file of that name.
 */
import { statSync } from 'node:fs';
import { join, posix } from 'node:path';
import { tryOr } from '../../../errors.ts';
import { LAYER_NAME } from '../../hooks/packages.ts';
import { sourceFilesOf } from '../../hooks/source.ts';
import type { PlacedFile } from '../../shared/messages.ts';
import { digestOf, moveFiles, type FileMove } from '../../workdir/move-files.ts';
import type { CallHead, WrittenHead } from './messages.ts';
import { runHelper } from '../../workdir/isolation/helper.ts';
import { isolation } from '../../workdir/isolation/module-user.ts';

/** The time limit for the moves under a module user, whose modules could stop the helper. */
const MOVE_MS_MAX = 10 * 60_000;

/**
 * A file that the function has also changed in `work` is left alone. Throws file-system errors.
 * @param home The process's own directory.
 */
export async function adoptWrittenFiles(
  { entryDirectory, byImports, byCall }: WrittenHead,
  home: string,
  work: string,
  { inputs, sourceName, environment }: CallHead,
): Promise<void> {
  const originals = new Map(sourceFilesOf(inputs).map((file) => [file.path, file]));
  const beside = directoryAmongSources(sourceName, work);
  const called = new Set(byCall);
  const moves: FileMove[] = [];
  for (const written of new Set([...byImports, ...byCall])) {
    if (environment && written.split('/')[0] === LAYER_NAME) continue;
    const path = written.startsWith('source/')
      ? posix.relative('/source', `/${written}`)
      : posix.join(beside, posix.relative(`/${entryDirectory}`, `/${written}`));
    if (path.split('/')[0] === '..') continue;
    const original = originals.get(path);
    // A new file of an import may be a large download, which is not worth copying for every call.
    if (original === undefined && !called.has(written)) continue;
    // A source directory is never replaced.
    if (original?.source === '' && original.link === undefined) continue;
    moves.push({
      from: join(home, written),
      to: join(work, path),
      // The process runs no other call after one that has written, so that call's files can move.
      keepsSource: !called.has(written),
      placed: await placedOf(original),
    });
  }
  // The function has chosen these paths, and can put links on them.
  const chosen = isolation();
  if (chosen === undefined) await moveFiles(moves);
  else if (moves.length > 0) await runHelper({ kind: 'move', moves }, chosen, MOVE_MS_MAX);
}

/** Returns the directory of the function's file. The source may be a subdirectory of the pipeline's. */
function directoryAmongSources(sourceName: string, work: string): string {
  const parts = posix.normalize(sourceName).split('/').slice(0, -1);
  while (parts.length > 0 && (parts[0] === '..' || !exists(join(work, ...parts)))) parts.shift();
  return posix.join('.', ...parts);
}

/** Unlike `existsSync`, this uses the capabilities of a node that is not root. */
function exists(path: string): boolean {
  return tryOr(() => statSync(path), undefined) !== undefined;
}

async function placedOf(original: PlacedFile | undefined): Promise<FileMove['placed']> {
  if (original === undefined) return 'nothing';
  return original.link === undefined ? { digest: await digestOf(original.source) } : 'symlink';
}
