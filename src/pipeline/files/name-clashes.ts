/**
 * Finds paths that a disk cannot tell apart, such as `a.jpg` and `a.JPG` on a Mac. Comparing the
 * names only finds suspects, of which most trees have none. The disk decides about those, because
 * every platform has file systems of both kinds. Paths are relative and separated by `/`.
 */
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';

/** Two or more spellings of a path. */
export type NameClash = readonly string[];

const SHOWN_LENGTH_MAX = 200;

/**
 * Removes the differences that some file system ignores: case, Unicode form, invisible characters
 * (HFS+), and trailing dots and spaces (FAT).
 */
export function foldedPath(where: string): string {
  const plain = /^[ -~]*$/.test(where)
    ? where.toUpperCase()
    : where
        .normalize('NFKD')
        .toLowerCase()
        .toUpperCase()
        .replaceAll(/\p{Default_Ignorable_Code_Point}/gu, '')
        .normalize('NFKD');
  return plain.replaceAll(/[. ]+(?=\/|$)/g, '');
}

/** Returns the paths and all their parent directories. */
export function withParents(paths: Iterable<string>): Set<string> {
  const all = new Set<string>();
  for (let at of paths)
    for (; at !== '' && !all.has(at); at = at.slice(0, Math.max(0, at.lastIndexOf('/'))))
      all.add(at);
  return all;
}

/** Returns those of the paths and their parent directories that may clash on some disk. */
export function similarPaths(paths: Iterable<string>): string[] {
  return groupsOf(withParents(paths), foldedPath).flat();
}

/**
 * Returns the clashes among the paths and their parent directories, if they were created in
 * `directory`. Throws file-system errors.
 */
export async function findClashes(
  directory: string,
  paths: Iterable<string>,
): Promise<NameClash[]> {
  const suspects = similarPaths(paths);
  if (suspects.length === 0) return [];
  const first = await firstSpellings(directory, new Set(suspects.flatMap((at) => at.split('/'))));
  return groupsOf(suspects, (where) => where.replaceAll(/[^/]+/g, (name) => first.get(name)!));
}

/** Like `findClashes`, but lets directories merge, which loses no file. */
export async function findOverwrites(
  directory: string,
  files: readonly string[],
  folders: readonly string[] = [],
): Promise<NameClash[]> {
  const clashes = await findClashes(directory, [...files, ...folders]);
  const isFile = new Set(clashes.length === 0 ? [] : files);
  return clashes.filter((clash) => clash.some((where) => isFile.has(where)));
}

/** Whether the disk of `directory` ignores case or Unicode form. Throws file-system errors. */
export async function foldsNames(directory: string): Promise<boolean> {
  return (await findClashes(directory, ['a', 'A', '\u00E9', 'e\u0301'])).length > 0;
}

/** Names two spellings. If they look alike, their non-ASCII characters are escaped. */
export function clashText([first = '', second = '']: NameClash): string {
  const looksAlike = first.normalize() === second.normalize();
  const text = [first, second]
    .map((where) => JSON.stringify(where.slice(-SHOWN_LENGTH_MAX)))
    .join(' and ');
  return looksAlike
    ? text.replaceAll(/[^ -~]/gu, (sign) => `\\u{${sign.codePointAt(0)!.toString(16)}}`)
    : text;
}

function groupsOf(paths: Iterable<string>, keyOf: (where: string) => string): string[][] {
  return [...Map.groupBy(paths, keyOf).values()].filter(({ length }) => length > 1);
}

/** Maps each name to the first one that opens the same file, by creating them all. */
async function firstSpellings(
  directory: string,
  names: ReadonlySet<string>,
): Promise<Map<string, string>> {
  await mkdir(directory, { recursive: true });
  const probe = await mkdtemp(path.join(directory, '.skein-'));
  const first = new Map([
    ['.', '.'],
    ['..', '..'],
  ]);
  try {
    for (const name of names) {
      if (first.has(name)) continue;
      const file = path.join(probe, name);
      try {
        await writeFile(file, name, { flag: 'wx' });
        first.set(name, name);
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
        first.set(name, await readFile(file, 'utf8'));
      }
    }
    return first;
  } finally {
    await rm(probe, { recursive: true, force: true });
  }
}
