/** Finds the files that a pipeline's `source` selects, applying ignore files. */
import { accessSync, constants, lstatSync, readdirSync, readlinkSync, realpathSync } from 'node:fs';
import type { Dirent } from 'node:fs';
import path from 'node:path';
import { performance } from 'node:perf_hooks';
import { setImmediate } from 'node:timers/promises';
import { marksOf } from '../../core/cell/spec/files.ts';
import type { FileMarks } from '../../core/cell/spec/types.ts';
import { sizeText } from '../../core/lib/size-text.ts';
import { normalizeRelativePath } from '../fields/module/source.ts';
import { IgnoreRules, patternFrom, repositoryOf } from './ignore-rules.ts';
import { SOURCE_BYTES_MAX, SOURCE_FILES_MAX } from '../limits.ts';
import { quote } from '../text/problems.ts';
import { largestDirectory } from './largest-directory.ts';

/** A local source file and its metadata at the time it was found. */
export interface LocalFile {
  /** The absolute path. */
  readonly file: string;
  /** The path relative to the source root, separated by `/`. */
  readonly path: string;
  readonly size: number;
  readonly executable: boolean;
  readonly marks: FileMarks;
  readonly modifiedMs: number;
  /** The time of the last change to content or metadata (ctime), which programs cannot set. */
  readonly changedMs: number;
  readonly inode: number;
}

export interface FoundSource {
  /** The absolute path of the directory that becomes the working directory. */
  readonly root: string;
  readonly files: ReadonlyMap<string, LocalFile>;
  readonly folders: ReadonlyMap<string, FileMarks>;
  /** The target of each symlink, relative to `root`. Every target is itself included. */
  readonly links: ReadonlyMap<string, string>;
  readonly bytes: number;
  /**
   * Paths that were skipped because they cannot be recreated on other nodes: sockets, pipes, and
   * symlinks to files that are not included.
   */
  readonly leftOut: readonly string[];
  /**
   * Explains why a path is not among the source files. Returns the name of the ignore file that
   * excludes it, '' if no ignore file does, or undefined if the path is included.
   * @param where The path relative to `root`.
   */
  readonly excludedBy: (where: string) => string | undefined;
}

/** An error whose message continues a sentence that starts with "`source`". */
export class SourceProblem extends Error {
  readonly hint: string;

  constructor(message: string, hint = '') {
    super(message);
    this.hint = hint;
  }
}

const isWindows = process.platform === 'win32';

/** The file search yields to the event loop every this many milliseconds. */
const TURN_MS = 10;
/**
 * After the source files exceed a limit, the search continues for this long, so that the error can
 * name the largest directory.
 */
const COUNTING_MS = 1500;
/** The maximum number of files that a message lists. */
const NAMED_MAX = 3;

/**
 * @param patterns The validated patterns of `source`.
 * @param directory The directory of the pipeline file.
 * @throws SourceProblem
 */
export async function findSource(
  patterns: readonly string[],
  directory: string,
): Promise<FoundSource> {
  const wanted = patterns.filter((pattern) => !pattern.startsWith('!')).map(normalizeRelativePath);
  const excluded = patterns
    .filter((pattern) => pattern.startsWith('!'))
    .map((pattern) => normalizeRelativePath(pattern.slice(1)));
  // Patterns may start with `../`. The highest directory that they reach becomes the root.
  const climbs = Math.max(0, ...wanted.map((pattern) => /^(?:\.\.\/?)*/.exec(pattern)![0].length));
  const root = path.resolve(directory, '../'.repeat(Math.ceil(climbs / 3)));
  const search = new Search(root, path.resolve(directory), excluded);
  for (const pattern of wanted) await search.add(pattern);
  return search.found();
}

class Search {
  readonly #root: string;
  readonly #realRoot: string;
  readonly #directory: string;
  /** The highest directory whose ignore files apply: the repository root, if there is one. */
  readonly #top: string;
  readonly #excluded: readonly string[];
  readonly #files = new Map<string, LocalFile>();
  readonly #folders = new Map<string, FileMarks>();
  readonly #links = new Map<string, string>();
  readonly #leftOut: string[] = [];
  readonly #unreadable: string[] = [];
  #bytes = 0;
  #turnEnds = performance.now() + TURN_MS;
  #countingEnds = 0;

  constructor(root: string, directory: string, excluded: readonly string[]) {
    this.#root = root;
    this.#realRoot = realOf(root) ?? root;
    this.#directory = directory;
    this.#top = repositoryOf(root);
    this.#excluded = excluded;
  }

  async add(pattern: string): Promise<void> {
    const place = path.resolve(this.#directory, pattern);
    const there = lstatSync(place, { throwIfNoEntry: false });
    const where = this.#below(place);
    if (there?.isDirectory() === true) {
      const rules = this.#rulesFor(where);
      const isOut = where !== '' && rules.ignoredBy(where, true) !== undefined;
      await this.#walk(where, isOut ? rules.below(where) : rules);
    } else if (there !== undefined) this.#take(place, there.isSymbolicLink());
    else if (/[*?[{]/.test(pattern)) await this.#match(pattern);
    else
      throw new SourceProblem(
        `refers to ${quote(pattern)}, which does not exist in ${this.#directory}`,
      );
  }

  async #match(pattern: string): Promise<void> {
    const parts = pattern.split('/');
    const fixed = parts
      .slice(
        0,
        parts.findIndex((part) => /[*?[{]/.test(part)),
      )
      .join('/');
    const start = path.resolve(this.#directory, fixed);
    const before = this.#files.size + this.#links.size;
    if (lstatSync(start, { throwIfNoEntry: false })?.isDirectory() === true) {
      const where = this.#below(start);
      const fits = patternFrom(
        parts.slice(fixed === '' ? 0 : fixed.split('/').length).join('/'),
        where,
      );
      await this.#walk(where, this.#rulesFor(where), fits);
    }
    if (this.#files.size + this.#links.size === before)
      throw new SourceProblem(
        `refers to ${quote(pattern)}, which matches no files in ${this.#directory}, or only ignored ones`,
      );
  }

  /**
   * Converts an absolute path to one relative to `#top`, as ignore rules expect. Returns '' for
   * `#top` itself.
   */
  #below(place: string): string {
    return toSlashes(path.relative(this.#top, place));
  }

  /** Returns the ignore rules that apply in the parent directory of `where`. */
  #rulesFor(where: string): IgnoreRules {
    let rules = IgnoreRules.of(this.#top, this.#below(this.#directory), this.#excluded);
    const parts = where === '' ? [] : where.split('/');
    for (let depth = 0; depth < parts.length; depth++) {
      const folder = parts.slice(0, depth).join('/');
      rules = this.#readable(folder, () =>
        rules.in(this.#top, folder, new Set(readdirSync(path.join(this.#top, folder)))),
      );
    }
    return rules;
  }

  #readable<T>(where: string, read: () => T): T {
    try {
      return read();
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      throw new SourceProblem(
        `cannot read ${quote(where === '' ? '.' : where)}: ${code === 'EACCES' || code === 'EPERM' ? 'permission denied' : message}`,
        'add it to .skeinignore if no module needs it',
      );
    }
  }

  /** @param fits If given, only the files that it accepts are added. */
  async #walk(where: string, above: IgnoreRules, fits?: (where: string) => boolean): Promise<void> {
    const folder = path.join(this.#top, where);
    const entries = this.#readable(where, () => readdirSync(folder, { withFileTypes: true }));
    const rules = this.#readable(where, () =>
      above.in(
        this.#top,
        where,
        new Set(entries.filter((entry) => entry.isFile()).map(({ name }) => name)),
      ),
    );
    if (fits === undefined) this.#keepFolder(folder);
    for (const entry of entries) {
      if (performance.now() > this.#turnEnds) await this.#turn();
      const inner = where === '' ? entry.name : `${where}/${entry.name}`;
      const isFolder = entry.isDirectory();
      if (rules.ignoredBy(inner, isFolder) !== undefined) continue;
      if (isFolder) await this.#walk(inner, rules, fits);
      else if (fits?.(inner) !== false) this.#takeEntry(path.join(folder, entry.name), entry);
    }
  }

  async #turn(): Promise<void> {
    this.#checkLimits();
    await setImmediate();
    this.#turnEnds = performance.now() + TURN_MS;
  }

  #takeEntry(file: string, entry: Dirent): void {
    if (entry.isFile() || entry.isSymbolicLink()) this.#take(file, entry.isSymbolicLink());
    else this.#leftOut.push(this.#inRoot(file));
  }

  #inRoot(file: string): string {
    return toSlashes(path.relative(this.#root, file));
  }

  #keepFolder(folder: string): void {
    const where = this.#inRoot(folder);
    const there = lstatSync(folder, { throwIfNoEntry: false, bigint: true });
    if (where !== '' && there !== undefined)
      this.#folders.set(where, { ...marksOf(there, false), ...(isWindows ? { mode: 0o755 } : {}) });
  }

  #take(file: string, isLink: boolean): void {
    const where = this.#inRoot(file);
    if (this.#files.has(where) || this.#links.has(where)) return;
    if (/[\\\0]/.test(where) || where.includes('\ufffd') || !where.isWellFormed())
      throw new SourceProblem(
        `includes ${quote(where)}, whose name is not valid on every platform`,
        'rename it, or add it to .skeinignore',
      );
    if (isLink) return void this.#links.set(where, file);
    const there = lstatSync(file, { throwIfNoEntry: false, bigint: true });
    // The file was deleted after its directory was listed.
    if (there === undefined) return;
    if (!there.isFile()) return void this.#leftOut.push(where);
    try {
      accessSync(file, constants.R_OK);
    } catch {
      this.#unreadable.push(where);
    }
    const size = Number(there.size);
    this.#bytes += size;
    this.#files.set(where, {
      file,
      path: where,
      size,
      executable: !isWindows && (there.mode & 0o111n) !== 0n,
      marks: marksOf(there, isWindows),
      modifiedMs: Number(there.mtimeNs) / 1e6,
      changedMs: Number(there.ctimeNs) / 1e6,
      inode: Number(there.ino),
    });
  }

  /** @throws SourceProblem */
  #checkLimits(atEnd = false): void {
    if (this.#files.size <= SOURCE_FILES_MAX && this.#bytes <= SOURCE_BYTES_MAX) return;
    if (this.#countingEnds === 0) this.#countingEnds = performance.now() + COUNTING_MS;
    if (!atEnd && performance.now() < this.#countingEnds) return;
    const heavy = largestDirectory(this.#files.values());
    throw new SourceProblem(
      `includes ${atEnd ? '' : 'more than '}${this.#files.size.toLocaleString('en')} files, ${sizeText(this.#bytes)}${heavy === '' ? '' : `, mostly in ${quote(heavy)}`}; the limit is ${SOURCE_FILES_MAX.toLocaleString('en')} files and ${sizeText(SOURCE_BYTES_MAX)}`,
      heavy === ''
        ? 'list only the directories that modules need, or add the others to .skeinignore'
        : `add ${quote(heavy)} to .skeinignore`,
    );
  }

  found(): FoundSource {
    this.#checkLimits(true);
    this.#refuse(this.#unreadable, 'cannot be read: permission denied');
    const links = this.#linksInside();
    if (this.#files.size === 0 && links.size === 0)
      throw new SourceProblem('matches no files that are not ignored');
    return {
      root: this.#root,
      files: this.#files,
      folders: this.#folders,
      links,
      bytes: this.#bytes,
      leftOut: this.#leftOut,
      excludedBy: (where) => this.#awayBy(where),
    };
  }

  #refuse(names: readonly string[], why: string): void {
    if (names.length === 0) return;
    const more = names.length > NAMED_MAX ? ` and ${names.length - NAMED_MAX} more` : '';
    throw new SourceProblem(
      `includes ${names.slice(0, NAMED_MAX).map(quote).join(', ')}${more}, which ${why}`,
      'add files that no module needs to .skeinignore',
    );
  }

  #linksInside(): Map<string, string> {
    const inside = new Map<string, string>();
    const outside: string[] = [];
    const comesAlong = (where: string): boolean =>
      this.#files.has(where) || this.#folders.has(where) || this.#links.has(where);
    for (const [where, file] of this.#links) {
      const target = this.#inRoot(path.resolve(path.dirname(file), readlinkSync(file)));
      const real = realOf(file);
      const place = real === undefined ? '' : toSlashes(path.relative(this.#realRoot, real));
      const to = [target, place].find(comesAlong);
      if (to !== undefined && real !== undefined) inside.set(where, to);
      else if (/^\.\.(?:\/|$)/.test(place) || path.isAbsolute(place)) outside.push(where);
      else this.#leftOut.push(where);
    }
    this.#refuse(outside, 'is a symlink that points outside the source files');
    return inside;
  }

  #awayBy(where: string): string | undefined {
    if (this.#files.has(where) || this.#links.has(where)) return undefined;
    const parts = this.#below(path.join(this.#root, where)).split('/');
    for (let depth = 1; depth <= parts.length; depth++) {
      const part = parts.slice(0, depth).join('/');
      const by = this.#rulesFor(part).ignoredBy(part, depth < parts.length);
      if (by !== undefined) return by;
    }
    return '';
  }
}

/** Resolves symlinks. Returns undefined for a broken link. */
function realOf(file: string): string | undefined {
  try {
    return realpathSync(file);
  } catch {
    return undefined;
  }
}

function toSlashes(place: string): string {
  return path.sep === '/' ? place : place.split(path.sep).join('/');
}
