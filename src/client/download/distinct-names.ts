/** Renames downloaded files that would overwrite each other on the destination's disk. */
import {
  clashText,
  findOverwrites,
  foldedPath,
  withParents,
} from '../../pipeline/files/name-clashes.ts';
import { oneLine } from '../../terminal/sanitize.ts';
import type { ClientIo } from '../io.ts';

const RENAMES_SHOWN_MAX = 5;

interface Entry {
  readonly path: string;
  readonly link?: string;
}

/**
 * Warns about the files that need another name in `directory`, and returns a function that applies
 * the new names to an entry and to its symlink target. Throws file-system errors.
 * @param folders The directories, which keep their names, and the symlinks to directories.
 */
export async function distinctNames(
  io: Pick<ClientIo, 'stderr'>,
  directory: string,
  files: readonly Entry[],
  folders: readonly Entry[] = [],
): Promise<<T extends Entry>(entry: T) => T> {
  const links = folders.filter(({ link }) => link !== undefined);
  const leaves = [...files, ...links].map(({ path }) => path);
  const inner = folders.map(({ path }) => path);
  const clashes = await findOverwrites(directory, leaves, inner);
  if (clashes.length === 0) return (entry) => entry;
  const isLeaf = new Set(leaves);
  const taken = new Set(Array.from(withParents([...leaves, ...inner]), foldedPath));
  const suffixes = new Map<string, string>();
  for (const clash of clashes) {
    const kept = clash.find((where) => !isLeaf.has(where)) ?? clash[0]!;
    for (const where of clash.filter((each) => each !== kept && isLeaf.has(each))) {
      let number = 2;
      while (taken.has(foldedPath(`${where}~${number}`))) number++;
      taken.add(foldedPath(`${where}~${number}`));
      suffixes.set(where, `~${number}`);
      const warning = `warning: this disk cannot tell ${clashText([kept, where])} apart, so the second is saved as ${where}~${number}`;
      if (suffixes.size <= RENAMES_SHOWN_MAX) io.stderr.write(`${oneLine(warning)}\n`);
    }
  }
  if (suffixes.size > RENAMES_SHOWN_MAX)
    io.stderr.write(`  … and ${suffixes.size - RENAMES_SHOWN_MAX} more\n`);
  // A symlink's target may lead through a renamed symlink, so every part of a path is looked up.
  const renamed = (where: string): string =>
    where.replaceAll(
      /[^/]+/g,
      (name, at: number) => name + (suffixes.get(where.slice(0, at) + name) ?? ''),
    );
  return (entry) => ({
    ...entry,
    path: renamed(entry.path),
    ...(entry.link === undefined ? {} : { link: renamed(entry.link) }),
  });
}
