/**
 * Decides whether a pattern may reach into a mounted cache, whose files only the module sees. A
 * doubt counts as an overlap.
 */
import { lstatSync, realpathSync } from 'node:fs';
import { join, posix, relative } from 'node:path';
import { isWithin } from '../../../pipeline/files/links.ts';
import { followFixedLinks } from '../fixed-links.ts';
import { listPinned } from '../isolation/pinned-files.ts';

const SPECIAL = /[*?[\]{}()\\!+@|]/;
/** Matches `**`, and an alternative that spans directories, as in `{a/b,c}`. */
const ANY_DEPTH = /\*\*|[{(][^})]*$/;

/** Whether a pattern may match a path, something inside it, or a directory that contains it. */
export function overlaps(pattern: string, path: string): boolean {
  const [wanted, names] = [segmentsOf(pattern), segmentsOf(path)];
  for (const [at, segment] of wanted.slice(0, names.length).entries()) {
    if (segment === '..' || ANY_DEPTH.test(segment)) return true;
    const [start = '', ...rest] = segment.split(SPECIAL);
    const name = names[at]!;
    const end = rest.at(-1);
    if (end === undefined ? name !== start : !name.startsWith(start) || !name.endsWith(end))
      return false;
  }
  return true;
}

export function isLiteral(pattern: string): boolean {
  return !SPECIAL.test(pattern);
}

function segmentsOf(path: string): string[] {
  return posix
    .normalize(path)
    .split('/')
    .filter((name) => name !== '' && name !== '.');
}

/**
 * Whether a cache can lie under the working directory as if it had been unpacked there: nothing is
 * in its place, and only directories are above it.
 */
export function isVacant(work: string, root: string): boolean {
  const names = segmentsOf(root);
  for (let depth = 1; depth <= names.length; depth++) {
    const stats = lstatSync(join(work, ...names.slice(0, depth)), { throwIfNoEntry: false });
    if (stats === undefined) return true;
    if (!stats.isDirectory()) return false;
  }
  return false;
}

/**
 * Whether one of the patterns may reach a mounted cache through a symlink.
 * @param roots The paths of the mounted caches. No pattern overlaps them.
 */
export async function linksInto(
  directory: string,
  patterns: readonly string[],
  roots: readonly string[],
): Promise<boolean> {
  const work = realpathSync(directory);
  const followed = new Set<string>();
  const search = async (where: string, isWanted: (path: string) => boolean): Promise<boolean> => {
    // The search for the outputs reports whatever cannot be read.
    for (const entry of await listPinned(work, join(work, where)).catch(() => [])) {
      const path = posix.join(where, entry.name);
      if (entry.isFile() || !isWanted(path)) continue;
      if (await (entry.isSymbolicLink() ? follow(path) : search(path, isWanted))) return true;
    }
    return false;
  };
  const follow = async (link: string): Promise<boolean> => {
    const real = followFixedLinks(join(work, link));
    const target = relative(work, real);
    if (!isWithin(work, real) || followed.has(target)) return false;
    followed.add(target);
    return roots.some((root) => overlaps(root, target)) || (await search(target, () => true));
  };
  return await search('', (path) => patterns.some((pattern) => overlaps(pattern, path)));
}
