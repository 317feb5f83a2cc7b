/** Relates the absolute paths in a table to the directories at which nodes mount their shares. */
import path from 'node:path';
import { sharePathText } from '../../core/cell/spec/shares/share-path.ts';
import { commaList } from '../../core/text/list.ts';
import type { ShareMount } from '../files/params/param-files.ts';
import { quote } from '../text/problems.ts';

const LISTED_PATHS_MAX = 3;

/** Whether a text is an absolute path, on any platform, that ends with a file extension. */
export function isAbsoluteFileName(text: string): boolean {
  return path.win32.isAbsolute(text) && /\.[a-z][a-z\d]*$/i.test(text);
}

/** Returns each `share:NAME/PATH` that an absolute path stands for on some node. */
export function sharePathsOf(text: string, mounts: readonly ShareMount[]): string[] {
  const found = mounts.flatMap(({ name, directory }) => {
    const platform = directory.startsWith('/') ? path.posix : path.win32;
    if (!platform.isAbsolute(text)) return [];
    const below = platform.relative(directory, text);
    const parts = below.split(platform.sep);
    const isOutside = parts[0] === '..' || platform.isAbsolute(below);
    return isOutside ? [] : sharePathText({ name, path: parts.join('/') });
  });
  return [...new Set(found)];
}

/**
 * Returns an absolute path as `share:NAME/PATH`. A `problem` continues a sentence about the path.
 * @param share The name of the share that holds the table.
 */
export function resolveOnShare(
  text: string,
  share: string,
  mounts: readonly ShareMount[],
): string | { readonly problem: string } {
  const listed = (paths: readonly string[]): string =>
    commaList(paths.map(quote), LISTED_PATHS_MAX);
  const own = mounts.filter(({ name }) => name === share);
  const found = sharePathsOf(text, own);
  if (found.length === 1) return found[0]!;
  if (found.length > 1)
    return { problem: `differs between nodes; write one of these: ${listed(found)}` };
  const [elsewhere] = sharePathsOf(text, mounts);
  if (elsewhere !== undefined)
    return { problem: `is on another share than the table; write ${quote(elsewhere)}` };
  const directories = own.map(({ directory }) => directory);
  const where = own.length === 0 ? '' : ` (mounted at ${listed(directories)})`;
  return {
    problem: `is not on the share ${quote(share)}${where}; write it relative to the table, or as share:NAME/PATH`,
  };
}
