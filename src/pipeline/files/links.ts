/** Helpers for resolving symlinks whose targets must stay inside a root directory. */
import { readlink, realpath } from 'node:fs/promises';
import path from 'node:path';

/** Whether `place` is `folder` or lies inside it. Both paths must have their symlinks resolved. */
export function isWithin(folder: string, place: string): boolean {
  return (
    place === folder || place.startsWith(folder.endsWith(path.sep) ? folder : folder + path.sep)
  );
}

/**
 * Returns a symlink's target relative to `root`, separated by `/`. The immediate target is
 * preferred, so that chains of symlinks are preserved.
 * @param behind The fully resolved target, which is used if the immediate target is outside `root`.
 */
export async function linkTarget(root: string, file: string, behind: string): Promise<string> {
  const next = path.resolve(await realpath(path.dirname(file)), await readlink(file));
  // The links of a module with `fixed-path` may name a directory that only the module has.
  const parent = await realpath(path.dirname(next)).catch(() => '');
  const step = path.join(parent, path.basename(next));
  return path
    .relative(root, isWithin(root, step) ? step : behind)
    .split(path.sep)
    .join('/');
}
