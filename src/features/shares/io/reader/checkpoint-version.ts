/** Tells whether a program has written its checkpoint. */
import { hash } from 'node:crypto';
import fs from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { tryOr } from '../../../../errors.ts';
import type { ShareView } from './share-view.ts';

/** Only this many entries of a checkpoint's directory are compared. */
const ENTRIES_MAX = 10_000;

/**
 * Returns a text that changes with the content at a path, or '' if there is none. The path may be
 * a directory, or the start of several names, as `state.db` is of `state.db-wal`.
 * @param others The paths that are not part of the checkpoint, whatever their names.
 */
export function checkpointVersion(
  view: ShareView,
  where: string,
  others: readonly string[],
): string {
  const placeOf = (path: string): string => tryOr(() => view.placeOf(path), '');
  const place = placeOf(where);
  if (place === '') return '';
  const excluded = new Set(others.map(placeOf));
  const queue = childrenOf(dirname(place)).filter((file) =>
    basename(file).startsWith(basename(place)),
  );
  const versions: string[] = [];
  for (const file of queue) {
    if (excluded.has(file) || /^\.skein-|\.incomplete(?:-\d+)?$/.test(basename(file))) continue;
    const stats = tryOr(() => fs.statSync(file), undefined);
    if (stats?.isDirectory() === true)
      queue.push(...childrenOf(file).slice(0, Math.max(0, ENTRIES_MAX - queue.length)));
    else if (stats !== undefined && stats.size > 0)
      versions.push(`${file.slice(view.root.length)} ${stats.size} ${stats.mtimeMs}`);
  }
  return versions.length === 0 ? '' : hash('sha256', versions.join('\n')).slice(0, 32);
}

function childrenOf(directory: string): string[] {
  return tryOr(() => fs.readdirSync(directory), [])
    .toSorted()
    .map((name) => join(directory, name));
}
