/** Node.js's glob functions, with workarounds for their faults in Node.js 22. */
// A named import of `globSync` would fail on Node.js 20 before the version check could explain it.
import syncFs, { type Dirent } from 'node:fs';
import fs from 'node:fs/promises';
import path from 'node:path';
import { SkeinError } from '../../errors.ts';

export type FileKind = Pick<Dirent, 'isFile' | 'isDirectory' | 'isSymbolicLink'>;

/** Early versions of Node.js 22 ignore `withFileTypes`, or report the wrong `parentPath`. */
const HAS_FILE_TYPES = Number.parseInt(process.versions.node, 10) >= 24;

/** Yields the paths that match, relative to `cwd`. */
export async function* globPaths(pattern: string, cwd: string): AsyncGenerator<string> {
  const seen = new Set<string>();
  try {
    for await (const name of fs.glob(pattern, { cwd })) {
      seen.add(name);
      yield name;
    }
  } catch (error) {
    // In Node.js 22, only the synchronous form survives a symlink to a file below `**`.
    if (!(error instanceof TypeError)) throw error;
    yield* syncFs.globSync(pattern, { cwd }).filter((name) => !seen.has(name));
  }
}

/** Yields the absolute path and the kind of each match. */
export async function* globEntries(
  pattern: string,
  cwd: string,
): AsyncGenerator<readonly [string, FileKind]> {
  if (HAS_FILE_TYPES)
    for await (const entry of fs.glob(pattern, { cwd, withFileTypes: true }))
      yield [path.join(entry.parentPath, entry.name), entry];
  else
    for await (const name of globPaths(pattern, cwd)) {
      const file = path.resolve(cwd, name);
      yield [file, await fs.lstat(file)];
    }
}

/**
 * Whether a path with `/` as its separator matches a pattern.
 * @throws SkeinError REQUEST_INVALID before Node.js 22.5, unless the pattern is a plain path.
 */
export function matchesGlob(file: string, pattern: string): boolean {
  if (typeof path.posix.matchesGlob === 'function') return path.posix.matchesGlob(file, pattern);
  if (!/[*?[{(\\]/.test(pattern)) return file === path.posix.normalize(pattern);
  throw new SkeinError(
    'REQUEST_INVALID',
    `matching the pattern ${JSON.stringify(pattern)} needs Node.js 22.5 or later, but this node has ${process.versions.node}; upgrade Node.js`,
  );
}
