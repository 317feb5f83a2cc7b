/** Symbolic links within a folder, whose other places nobody may be led to. */
import { readlink, realpath } from 'node:fs/promises';
import path from 'node:path';

/** @param place behind all links, as `folder` is. */
export function isWithin(folder: string, place: string): boolean {
  return (
    place === folder || place.startsWith(folder.endsWith(path.sep) ? folder : folder + path.sep)
  );
}

/**
 * Where a link leads, as a path below `root` with `/`: its next step, so that a link to a link stays one, unless only what
 * is behind both lies there.
 */
export async function linkTarget(root: string, file: string, behind: string): Promise<string> {
  const next = path.resolve(await realpath(path.dirname(file)), await readlink(file));
  const step = path.join(await realpath(path.dirname(next)), path.basename(next));
  return path
    .relative(root, isWithin(root, step) ? step : behind)
    .split(path.sep)
    .join('/');
}
