/** Names the places to which a file moves when a result replaces it, or no longer has it. */
import { lstatSync, mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { REPLACED_DIRECTORY } from '../../core/lib/paths/system-files.ts';
import { tryOr } from '../../errors.ts';

/** Returns the first free name of the form `NAME.~1~`. */
export function numberedBackup(file: string): string {
  let number = 1;
  while (exists(`${file}.~${number}~`)) number++;
  return `${file}.~${number}~`;
}

/**
 * Returns a free path in a destination's hidden directory, and creates its parents.
 * @param below The path of the file below `root`, with slashes.
 */
export function hiddenBackup(root: string, below: string): string {
  let place = root;
  for (const name of [REPLACED_DIRECTORY, ...below.split('/').slice(0, -1)]) {
    const wanted = join(place, name);
    // An earlier result may have had a file or a symlink where this one has a directory.
    place = wanted;
    for (let number = 1; statsOf(place)?.isDirectory() === false; number++)
      place = `${wanted}.~${number}~`;
  }
  const file = join(place, below.split('/').at(-1)!);
  mkdirSync(dirname(file), { recursive: true });
  return exists(file) ? numberedBackup(file) : file;
}

function statsOf(file: string): ReturnType<typeof lstatSync> {
  return tryOr(() => lstatSync(file, { throwIfNoEntry: false }), undefined);
}

function exists(file: string): boolean {
  return statsOf(file) !== undefined;
}
