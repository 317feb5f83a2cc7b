/**
 * Display names for the files that a `foreach` iterates over. The log stores these names, but not
 * those of other files in a tree.
 */
import { own } from '../../../lib/own.ts';
import {
  ITEM_NAME_LENGTH_MAX,
  LEGACY_FOREACH_ITEMS_MAX,
  LONG_LIST_NAME_LENGTH_MAX,
} from '../limits.ts';
import type { Outcome } from '../types.ts';

/** Returns the maximum total length of `count` names, with a newline after each. */
export function namesLengthMax(count: number): number {
  return Math.max(count, LEGACY_FOREACH_ITEMS_MAX) * (LONG_LIST_NAME_LENGTH_MAX + 1);
}

/**
 * Returns one name per line. A name includes its directory only if it would be ambiguous otherwise.
 * @param paths The paths in list order.
 */
export function fileNames(paths: readonly string[]): string {
  const bare = paths.map((path) => path.slice(path.lastIndexOf('/') + 1));
  const counts = new Map<string, number>();
  for (const name of bare) counts.set(name, (counts.get(name) ?? 0) + 1);
  const names = bare.map((name, at) => (counts.get(name) === 1 ? name : paths[at]!));
  const length = names.reduce((sum, name) => sum + Math.min(name.length, ITEM_NAME_LENGTH_MAX), 0);
  const isLong = length + names.length > namesLengthMax(names.length);
  return names
    .map((name) => shortened(name, isLong ? LONG_LIST_NAME_LENGTH_MAX : ITEM_NAME_LENGTH_MAX))
    .join('\n');
}

/** Shortens a file name from the front, because its end is usually more informative. */
export function shortened(name: string, max: number): string {
  const plain = name.replaceAll(/[\p{Cc}\s]+/gu, ' ');
  return (plain.length <= max ? plain : `…${plain.slice(1 - max)}`).toWellFormed();
}

/**
 * Returns the file names that a result reports for the outputs in `due`. Lists that are invalid or
 * do not match the file count are dropped.
 */
export function keptNames(due: readonly string[], { names, files }: Outcome): Outcome['names'] {
  if (due.length === 0) return undefined;
  const kept = due.flatMap((output): [string, string][] => {
    const text = own(names, output);
    const count = own(files, output)?.count ?? 0;
    return text !== undefined &&
      text.length <= namesLengthMax(count) &&
      text.isWellFormed() &&
      text.split('\n').length === count
      ? [[output, text]]
      : [];
  });
  return kept.length === 0 ? undefined : Object.fromEntries(kept);
}

/** Returns the display names in the result of `fileNames` or `exactPaths`. */
export function namesIn(text: string): readonly string[] {
  const paths = pathsIn(text);
  return (paths === undefined ? text : fileNames(paths)).split('\n');
}

/**
 * Like `fileNames`, but keeps the paths complete if they fit into the log. A leading `/` marks this
 * form. A backslash, which no path contains, stands for a newline.
 */
export function exactPaths(paths: readonly string[]): string {
  const text = `/${paths.map((path) => path.replaceAll('\n', '\\')).join('\n')}`;
  return text.length <= namesLengthMax(paths.length) ? text : fileNames(paths);
}

/** Returns the paths that `exactPaths` encoded, or undefined if the text has only display names. */
export function pathsIn(text: string): readonly string[] | undefined {
  if (!text.startsWith('/')) return undefined;
  return text
    .slice(1)
    .split('\n')
    .map((path) => path.replaceAll('\\', '\n'));
}
