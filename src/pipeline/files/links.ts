/** Resolves symlinks inside a directory without pointing outside it. */
import { readlink, realpath } from 'node:fs/promises';
import path from 'node:path';

/** Whether `place` is `folder` or lies inside it. Both paths must have their symlinks resolved. */
export function isWithin(folder: string, place: string): boolean {
  return (
    place === folder || place.startsWith(folder.endsWith(path.sep) ? folder : folder + path.sep)
  );
}

/**
 * Returns a symlink's target relative to `root`, separated by `/`. It uses the direct target, so
 * that chains of links are preserved. If that is outside `root`, it uses the final target,
 * `behind`.
 */
export async function linkTarget(root: string, file: string, behind: string): Promise<string> {
  const next = path.resolve(await realpath(path.dirname(file)), await readlink(file));
  const step = path.join(await realpath(path.dirname(next)), path.basename(next));
  return path
    .relative(root, isWithin(root, step) ? step : behind)
    .split(path.sep)
    .join('/');
}
