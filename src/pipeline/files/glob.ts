/**
 * The patterns of outputs, caches, file parameters and watched directories, whose wildcards skip
 * hidden files as a shell's do, and the search for their matches on disk.
 */
import type { Dirent } from 'node:fs';
import path from 'node:path';
import { isSkeinError } from '../../errors.ts';
import { isSystemFile } from '../../core/lib/paths/system-files.ts';
import {
  compilePattern,
  GLOBSTAR,
  matchesName,
  parsePattern,
  type Alternative,
  type PathMatcher,
} from '../../core/patterns/pattern.ts';
import { lstat, readdir } from '../disk.ts';

export type FileKind = Pick<Dirent, 'isFile' | 'isDirectory' | 'isSymbolicLink'>;

/** A path that is relative to the searched directory, which itself is '', and what is there. */
type Match = readonly [string, FileKind];

/** Like git, ignore case on systems whose file systems usually do. */
export const IGNORES_CASE = process.platform === 'darwin' || process.platform === 'win32';

const OPTIONS = { style: 'shell', dot: false, ignoreCase: IGNORES_CASE } as const;
const HIDDEN_NAMED_MAX = 3;

/** Prepares a pattern that a user wrote, in which `\` is a separator and `${…}` is not a list. */
export function globOf(written: string): string {
  return written
    .replaceAll('\\', '/')
    .replaceAll(/\$\{([^{}]*)\}/g, (_all, inner: string) =>
      `\${${inner}}`.replaceAll(/[{,}]/g, String.raw`\$&`),
    );
}

export function globMatcher(glob: string): PathMatcher {
  return compilePattern(glob, OPTIONS);
}

/** Like `globMatcher`, but its wildcards also match hidden names. */
export function dotGlobMatcher(glob: string): PathMatcher {
  return compilePattern(glob, { ...OPTIONS, dot: true });
}

type DirectoryReader = (directory: string) => Promise<readonly Dirent[]>;

const readEntries: DirectoryReader = (directory) => readdir(directory, { withFileTypes: true });

/** Searches below one directory. It reads each directory once, so it does not see later changes. */
export class GlobSearch {
  readonly #root: string;
  readonly #isClosed: ((directory: string) => boolean) | undefined;
  readonly #read: DirectoryReader;
  readonly #look: (place: string) => Promise<FileKind>;
  readonly #listings = new Map<string, readonly Dirent[]>();
  #hasSeenHidden = false;

  /**
   * @param read Lists a directory. A SkeinError that it throws ends the search.
   * @param isClosed Whether the search must not look into a directory.
   * @param look Looks up one path. Its errors count like those of `read`.
   */
  constructor(
    root: string,
    read: DirectoryReader = readEntries,
    isClosed?: (directory: string) => boolean,
    look: (place: string) => Promise<FileKind> = lstat,
  ) {
    this.#look = look;
    this.#isClosed = isClosed;
    this.#root = root;
    this.#read = read;
  }

  /**
   * Yields each matching file, directory and symlink once.
   * @param dot Whether wildcards match hidden names, other than `.git` and system files.
   */
  async *find(glob: string, dot = false): AsyncGenerator<Match> {
    const seen = new Set<string>();
    const alternatives = parsePattern(glob, { ...OPTIONS, dot });
    const texts = new Set(alternatives.map(({ text }) => text));
    for (const alternative of alternatives) {
      // As in Node.js's glob, `a/**` also matches a file named `a`, but `{a,*}/**` does not.
      const wider = alternative.text.replace(/(?<=^|\/)[^./*][^/]*(?=(?:\/\*\*)+$)/, '*');
      const isCovered = wider !== alternative.text && texts.has(wider);
      for await (const match of this.#walk(alternative, dot, !isCovered)) {
        if (!seen.has(match[0])) yield match;
        seen.add(match[0]);
      }
    }
  }

  /**
   * Names what `find` has passed over only because it is hidden. Returns '' if there is nothing, or
   * else a text that continues a sentence about the pattern.
   * @param isMissing Whether the caller would take a match, and does not have it already.
   */
  async hiddenNotice(glob: string, isMissing: (...match: Match) => boolean): Promise<string> {
    if (!this.#hasSeenHidden) return '';
    const names: string[] = [];
    for await (const [where, kind] of this.find(glob, true)) {
      if (/(?:^|\/)\./.test(where) && isMissing(where, kind))
        names.push(JSON.stringify(where.slice(0, 200)));
      if (names.length > HIDDEN_NAMED_MAX) break;
    }
    if (names.length === 0) return '';
    const more = names.length > HIDDEN_NAMED_MAX ? ' and more' : '';
    return `leaves out hidden files: ${names.slice(0, HIDDEN_NAMED_MAX).join(', ')}${more} (to include them, name their directory or write the dot, as in {*,.*})`;
  }

  /** @param mayBeFile Whether the name before a final `**` may be a file. */
  async *#walk(alternative: Alternative, dot: boolean, mayBeFile: boolean): AsyncGenerator<Match> {
    const { text, segments, needsDirectory } = alternative;
    const start = text.startsWith('/') ? '/' : '';
    const top = text === '' ? undefined : await this.#kindOf(start);
    if (top === undefined) return;
    // Each place is a path, what is there, and the index of the segment for its entries.
    const places = new Map<string, readonly [...Match, number]>();
    const add = (where: string, kind: FileKind, at: number): void =>
      void places.set(`${at} ${where}`, [where, kind, at]);
    add(start, top, 0);
    for (const [where, kind, at] of places.values()) {
      const segment = segments[at];
      const isEnd = segment === undefined || (segment === GLOBSTAR && at === segments.length - 1);
      const takesFile = !needsDirectory && (mayBeFile || segment === undefined);
      if (isEnd && (takesFile || !kind.isFile())) yield [where, kind];
      if (segment === undefined || kind.isFile()) continue;
      if (kind.isSymbolicLink() && this.#isClosed?.(path.resolve(this.#root, where))) continue;
      if (typeof segment === 'string') {
        // The file system looks the name up, so it follows symlinks and has its own rule for case.
        const inner = path.posix.join(where, segment);
        const there = await this.#kindOf(inner);
        if (there !== undefined) add(inner, there, at + 1);
        continue;
      }
      if (segment === GLOBSTAR && segments[at + 1] === '..') add(where, kind, at + 1);
      for (const entry of await this.#list(where)) {
        if (dot && (entry.name === '.git' || isSystemFile(entry.name))) continue;
        for (const next of positionsAfter(entry, alternative, at, dot))
          add(path.posix.join(where, entry.name), entry, next);
      }
    }
  }

  #kindOf(where: string): Promise<FileKind | undefined> {
    return this.#look(path.resolve(this.#root, where)).catch(absent);
  }

  async #list(where: string): Promise<readonly Dirent[]> {
    const known = this.#listings.get(where);
    if (known !== undefined) return known;
    const directory = path.resolve(this.#root, where);
    const entries = (await this.#read(directory).catch(absent)) ?? [];
    this.#hasSeenHidden ||= entries.some(({ name }) => name.startsWith('.'));
    this.#listings.set(where, entries);
    return entries;
  }
}

/**
 * Applies the wildcard segment `at` to an entry, and returns the indexes of the segments with which
 * the search continues there. The rules for `**` are those of Node.js's `glob`, which released
 * pipelines rely on.
 */
function positionsAfter(
  entry: Dirent,
  alternative: Alternative,
  at: number,
  dot: boolean,
): number[] {
  const { text, segments, needsDirectory } = alternative;
  const past = (index: number): number[] =>
    entry.isDirectory() || (index === segments.length - 1 && !needsDirectory) ? [index + 1] : [];
  if (segments[at] !== GLOBSTAR) return matchesName(segments[at]!, entry.name) ? past(at) : [];
  const next = segments[at + 1];
  const isNamed = next !== undefined && matchesName(next, entry.name);
  if (!dot && entry.name.startsWith('.') && !isNamed) return [];
  const positions = next === undefined ? past(at) : isNamed ? past(at + 1) : [];
  if (entry.isDirectory()) positions.push(at);
  // `**` may end in a symlink, but never continues through one, so a loop cannot trap it.
  const endsHere = !entry.isFile() && (isNamed || text.startsWith('./'));
  return endsHere ? [...positions, at + 1] : positions;
}

/** As in a shell, a path that cannot be read has no matches. A failing system is an error. */
function absent(error: NodeJS.ErrnoException): undefined {
  if (isSkeinError(error)) throw error;
  if (['EMFILE', 'ENFILE', 'ENOMEM', 'EIO'].includes(error.code ?? '')) throw error;
}

/** Whether a pattern finds the files at every depth, so that its directories have none to add. */
export function descends(pattern: string): boolean {
  return /(?:^|\/)\*\*(?:\/\*?)?$/.test(pattern);
}

/** Extends a pattern that ends in `*` to the files of the directories that it matches. */
export function withDirectories(pattern: string): string {
  return pattern.endsWith('*') && !descends(pattern) ? `${pattern}{,/**}` : pattern;
}

/** Undoes `withDirectories`, so that a message shows the pattern that the user wrote. */
export function writtenPattern(pattern: string): string {
  return pattern.replace(/(?<=\*)\{,\/\*\*\}$/, '');
}
