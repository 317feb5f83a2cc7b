/**
 * Finds the files of a declared output. If a file or directory has exactly the declared path, it is
 * used. Otherwise the path is treated as a glob pattern. The module has just written these entries,
 * so they are read synchronously, which costs a fraction of a call of the thread pool.
 */
import { chmodSync, lstatSync, readdirSync, realpathSync, statSync, type Dirent } from 'node:fs';
import { lstat, readlink, realpath, stat } from 'node:fs/promises';
import path from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { FOLDER_MODE } from '../../core/cell/spec/files/files.ts';
import { FILES_COUNT_MAX } from '../../core/cell/spec/limits.ts';
import { parentsOf } from '../../core/cell/spec/shares/publishing.ts';
import type { FileMarks } from '../../core/cell/spec/types.ts';
import { escapePattern } from '../../core/patterns/pattern.ts';
import { tryOr } from '../../errors.ts';
import {
  descends,
  dotGlobMatcher,
  globOf,
  GlobSearch,
  writtenPattern,
  type FileKind,
} from '../../pipeline/files/glob.ts';
import { isWithin, linkTarget } from '../../pipeline/files/links.ts';
import { suggest } from '../../pipeline/text/suggest.ts';
import { isSafePath } from '../../protocol/blobs/tree-codec.ts';
import { localMetadata } from '../../pipeline/files/local-metadata.ts';
import { STAMPS_PER_TURN } from './file-stamps.ts';
import { followFixedLinks } from './fixed-links.ts';
import { listPinned, RefusedEntry, withPinned } from './isolation/pinned-files.ts';
import { leadsToShare } from './share-links.ts';
import type { ResolvedOutput } from '../shared/computed-outputs.ts';
import { SkippedDirectories } from './skipped-directories.ts';

/** A problem with a module's outputs. The message becomes the module's error message. */
export class OutputProblem extends Error {}

/** No file matches an output's pattern. */
export class NothingFound extends OutputProblem {}

/** One entry of an output cannot be an artifact. */
export class InvalidEntry extends OutputProblem {}

interface FoundFile {
  /** The absolute path, with all symlinks resolved. */
  readonly real: string;
  /** If the file is a symlink, the path of its target within the same output. */
  readonly link?: string;
}

interface FoundFolder {
  readonly marks: FileMarks;
  readonly link?: string;
  readonly isDangling?: true;
}

/** The files and directories of one output, keyed and sorted by path. */
export interface FoundOutput {
  readonly files: ReadonlyMap<string, FoundFile>;
  readonly folders: ReadonlyMap<string, FoundFolder>;
}

/**
 * Glob characters that also occur in ordinary file names. They match literally when enclosed in
 * brackets.
 */
const SIGNS = /[[\](]/g;
/** A pattern that matches only the entry of that name. */
const PLAIN_NAME = /^\w[\w.-]*$/;
const NO_OUTPUT: FoundOutput = { files: new Map(), folders: new Map() };

/**
 * Returns the normalised path that a pattern names literally, or '' for the working directory
 * itself. Returns undefined if the pattern contains `*`, which is hardly ever part of a file name.
 * @param pieces See `ResolvedOutput`. A `*` in a value is an ordinary character.
 */
export function namedPath(
  pattern: string,
  pieces: readonly string[] = [pattern],
): string | undefined {
  if (pieces.some((piece, at) => at % 2 === 0 && piece.includes('*'))) return undefined;
  const plain = path.posix.normalize(pattern).replace(/\/$/, '');
  return plain === '.' ? '' : plain;
}

/**
 * Returns the globs to try for a pattern, in order. The first treats brackets and parentheses
 * literally, as in `pages/[id]/a.js`.
 */
export function globsOf(pieces: readonly string[]): string[] {
  const joined = (change: (text: string) => string): string =>
    pieces
      .map((piece, at) => (at % 2 === 0 ? change(globOf(piece)) : escapePattern(piece)))
      .join('');
  return [...new Set([joined((text) => text.replaceAll(SIGNS, '[$&]')), joined((text) => text)])];
}

export class OutputFinder {
  readonly #root: string;
  readonly #search: GlobSearch;
  /** The globs that were tried for each output, by its name. */
  readonly #tried = new Map<string, readonly string[]>();
  /** The matching directories that each output with items has passed over, by its name. */
  readonly #skipped = new Map<string, SkippedDirectories>();
  /**
   * Caches the real path and metadata of each directory. A directory that resolves to a path
   * outside the working directory maps to undefined.
   */
  readonly #folders = new Map<
    string,
    { readonly real: string; readonly marks: FileMarks } | undefined
  >();
  readonly #skipsInvalid: boolean;
  #visited = 0;

  /**
   * @param root The working directory, with all symlinks resolved.
   * @param skipsInvalid Whether an entry that cannot be an artifact is left out instead of refused.
   */
  constructor(root: string, skipsInvalid = false) {
    this.#root = root;
    this.#skipsInvalid = skipsInvalid;
    this.#search = new GlobSearch(
      root,
      (directory) => listPinned(root, directory),
      (directory) => leadsToShare(root, followFixedLinks(directory)),
      (place) => lstat(withRealParent(place)),
    );
  }

  #refuseShare(file: string): void {
    if (leadsToShare(this.#root, followFixedLinks(file)))
      throw new InvalidEntry(
        `${JSON.stringify(path.relative(this.#root, file).slice(0, 200))} links to a share, so it cannot be an output: copy it with \`cp -L\``,
      );
  }

  /**
   * Throws NothingFound if no file matches an output that is not optional, OutputProblem if a match
   * cannot be an artifact, and file-system errors.
   */
  async find({
    name: output,
    pattern,
    pieces = [pattern],
    optional: isOptional = false,
    isItems = false,
  }: ResolvedOutput): Promise<FoundOutput> {
    const found = new Findings(output, isItems);
    const named = namedPath(pattern, pieces);
    const there = named === undefined ? undefined : this.#kindOf(named);
    if (isOptional && there === undefined && this.#isCertainlyMissing(pattern)) return NO_OUTPUT;
    try {
      if (named === undefined || there === undefined) {
        const skipped = isItems ? new SkippedDirectories(this.#search, pattern) : undefined;
        if (skipped !== undefined) this.#skipped.set(output, skipped);
        this.#tried.set(output, await this.#match(found, pieces, skipped));
      } else if (there.isDirectory()) await this.#all(found, named);
      else await this.#add(found, named, there);
    } catch (error) {
      if (!(error instanceof RefusedEntry)) throw error;
      throw new InvalidEntry(`output "${output}": ${error.message}`);
    }
    const ended = found.end(this.#skipsInvalid);
    if (found.hasFiles) return ended;
    if (isOptional) return NO_OUTPUT;
    const none = new Set<string>();
    const notice =
      (await this.directoryNotice(output, none)) || (await this.hiddenNotice(output, none));
    const written = writtenPattern(pattern);
    const hint = notice === '' ? await this.#nearest(written) : `; it ${notice}`;
    throw new NothingFound(`output "${output}": no file matches ${JSON.stringify(written)}${hint}`);
  }

  /**
   * Names the hidden files that `find` passed over for an output, or returns ''.
   * @param kept The paths that some output has, which are not missing.
   */
  async hiddenNotice(output: string, kept: ReadonlySet<string>): Promise<string> {
    const isMissing = (where: string, kind: FileKind): boolean =>
      !kind.isDirectory() && !kept.has(where);
    let notice = '';
    for (const glob of this.#tried.get(output) ?? [])
      notice ||= await this.#search.hiddenNotice(glob, isMissing);
    return notice;
  }

  /** Like `hiddenNotice`, but names the matching directories whose files are missing. */
  async directoryNotice(output: string, kept: ReadonlySet<string>): Promise<string> {
    return (await this.#skipped.get(output)?.notice(kept)) ?? '';
  }

  /** A search for a plain name would only look it up again, on the thread pool. */
  #isCertainlyMissing(pattern: string): boolean {
    const look = () => lstatSync(this.#absolute(pattern), { throwIfNoEntry: false });
    return PLAIN_NAME.test(pattern) && tryOr(() => look() === undefined, false);
  }

  /** Returns a hint that names an existing file differing only in case or by a typo, or ''. */
  async #nearest(pattern: string): Promise<string> {
    const folder = path.posix.dirname(pattern);
    const wanted = path.posix.basename(pattern);
    if (!isSafePath(pattern) || /[*?[{(]/.test(folder)) return '';
    this.#refuseShare(this.#absolute(folder));
    const entries = await listPinned(this.#root, this.#absolute(folder)).catch(() => []);
    const others = entries.map(({ name }) => name).filter((name) => name !== wanted);
    const ending = /^\*(\.\w+)$/.exec(wanted)?.[1]?.toLowerCase();
    const near =
      ending === undefined
        ? suggest(wanted, others)
        : others.find((name) => name.toLowerCase().endsWith(ending));
    return near === undefined
      ? ''
      : `; did you mean ${JSON.stringify(path.posix.join(folder, near))}?`;
  }

  /**
   * Returns the type of the entry at this path, if any. A symlink to a directory counts as a
   * directory.
   */
  #kindOf(where: string): FileKind | undefined {
    const file = this.#absolute(where);
    this.#refuseShare(file);
    let own: FileKind | undefined;
    try {
      own = lstatSync(file, { throwIfNoEntry: false });
      const behind = own?.isSymbolicLink() === true ? statSync(followFixedLinks(file)) : undefined;
      return behind?.isDirectory() === true ? behind : own;
    } catch {
      return own;
    }
  }

  /**
   * Adds the matches of a glob, and the files of the matching directories.
   * @param skipped Gets those directories instead, if the files become items.
   * @returns The globs that were tried.
   */
  async #match(
    found: Findings,
    pieces: readonly string[],
    skipped: SkippedDirectories | undefined,
  ): Promise<string[]> {
    const globs = globsOf(pieces);
    const isDeep = /(?:^|\/)\*\*\/?$/.test(globs.at(-1)!);
    for (const tried of globs) {
      found.globs.push(tried);
      for await (const [where, entry] of this.#search.find(tried)) {
        // In `dist/**`, a symlink `dist` only leads to the output.
        if (entry.isSymbolicLink() && tried === `${where}/**`) continue;
        if (!entry.isDirectory()) await this.#add(found, where, entry).catch(this.#skip);
        else if (where === '') continue;
        else if (isDeep) await this.#addFolder(found, where).catch(this.#skip);
        else if (skipped !== undefined) skipped.add(where);
        else if (!descends(tried) && !found.isWhole(where))
          await this.#all(found, where).catch(this.#skip);
      }
      if (found.hasFiles) return [tried];
    }
    return globs;
  }

  /** Adds a directory recursively, including dotfiles such as `.htaccess`, which globs skip. */
  async #all(found: Findings, where: string): Promise<void> {
    if (where !== '') await this.#addFolder(found, where);
    found.markWhole(where);
    for (const entry of withPinned(this.#root, this.#absolute(where), entriesOf)) {
      if (++this.#visited % STAMPS_PER_TURN === 0) await setImmediate();
      const below = where === '' ? entry.name : `${where}/${entry.name}`;
      if (entry.isDirectory()) await this.#all(found, below).catch(this.#skip);
      else await this.#add(found, below, entry).catch(this.#skip);
    }
  }

  readonly #skip = (error: unknown): void => {
    if (!this.#skipsInvalid || !(error instanceof InvalidEntry)) throw error;
  };

  /**
   * Adds a file or symlink. A symlink must resolve inside the working directory, so that a module
   * cannot publish other files.
   */
  async #add(found: Findings, where: string, kind: FileKind): Promise<void> {
    found.check(where);
    const folder = this.#above(found, where);
    const file = path.join(folder, path.posix.basename(where));
    if (kind.isFile()) return found.addFile(where, { real: file });
    if (!kind.isSymbolicLink())
      throw found.refuse(where, 'is neither a regular file nor a symlink to one');
    this.#refuseShare(file);
    const real = await realpath(followFixedLinks(file)).catch(() => '');
    if (real === '') return this.#addDangling(found, where, file);
    if (!isWithin(this.#root, real))
      throw found.refuse(where, 'points outside the working directory');
    const behind = await stat(real, { bigint: true });
    const link = await linkTarget(this.#root, file, real);
    if (behind.isDirectory())
      found.addFolder(where, { marks: localMetadata(real, behind).marks, link });
    else if (behind.isFile()) found.addFile(where, { real, link });
    else throw found.refuse(where, 'is a symlink to a special file');
  }

  /**
   * Keeps a symlink whose missing target would be part of the output, as some package managers leave
   * them. It is recorded as a symlink to a directory, because those need no content.
   */
  async #addDangling(found: Findings, where: string, file: string): Promise<void> {
    const followed = followFixedLinks(file);
    const target =
      followed === file
        ? path.resolve(this.#root, path.dirname(where), await readlink(file))
        : followed;
    const link = path.relative(this.#root, target).replaceAll(path.sep, '/');
    const problem = await stat(followed).catch((error: NodeJS.ErrnoException) => error.code);
    if (problem !== 'ENOENT' || !isSafePath(link) || !found.keepsDangling(link))
      throw found.refuse(where, 'is a broken symlink');
    const { changedUs } = localMetadata(file, await lstat(file, { bigint: true })).marks;
    found.addFolder(where, { marks: { mode: FOLDER_MODE, changedUs }, link, isDangling: true });
  }

  async #addFolder(found: Findings, where: string): Promise<void> {
    found.check(where);
    this.#above(found, `${where}/`);
  }

  /** Adds the parent directories of a path, and returns the real path of the innermost one. */
  #above(found: Findings, where: string): string {
    let real = this.#root;
    for (let at = where.indexOf('/'); at !== -1; at = where.indexOf('/', at + 1)) {
      const above = where.slice(0, at);
      const folder = this.#folder(this.#absolute(above));
      if (folder === undefined) throw found.refuse(where, 'points outside the working directory');
      found.addFolder(above, { marks: folder.marks });
      ({ real } = folder);
    }
    return real;
  }

  #folder(folder: string): { readonly real: string; readonly marks: FileMarks } | undefined {
    if (this.#folders.has(folder)) return this.#folders.get(folder);
    this.#refuseShare(folder);
    const real = realpathSync.native(followFixedLinks(folder));
    const known = isWithin(this.#root, real)
      ? { real, marks: localMetadata(real, statSync(real, { bigint: true })).marks }
      : undefined;
    this.#folders.set(folder, known);
    return known;
  }

  #absolute(where: string): string {
    return withRealParent(path.join(this.#root, ...where.split('/')));
  }
}

/** Collects the files and directories of one output. */
class Findings {
  /** The globs whose matches belong to the output. */
  readonly globs: string[] = [];
  /** Whether its files become items. */
  readonly #isItems: boolean;
  readonly #output: string;
  readonly #files = new Map<string, FoundFile>();
  readonly #folders = new Map<string, FoundFolder>();
  readonly #whole = new Set<string>();

  constructor(output: string, isItems: boolean) {
    this.#output = output;
    this.#isItems = isItems;
  }

  get hasFiles(): boolean {
    return this.#files.size > 0;
  }

  /** Notes that a directory is added with all that it contains. */
  markWhole(where: string): void {
    this.#whole.add(where);
  }

  isWhole(where: string): boolean {
    return this.#whole.has(where);
  }

  /** Whether a dangling symlink may have this target. Among items, it would be a missing one. */
  keepsDangling(target: string): boolean {
    if (this.#isItems) return false;
    const matchers = this.globs.map(dotGlobMatcher);
    return ['', ...parentsOf(target), target].some(
      (where) => this.isWhole(where) || matchers.some((matches) => matches(where, true)),
    );
  }

  refuse(where: string, why: string): InvalidEntry {
    return new InvalidEntry(
      `output "${this.#output}": ${JSON.stringify(where.slice(0, 200))} ${why}`,
    );
  }

  check(where: string): void {
    if (isSafePath(where)) return;
    throw this.refuse(
      where,
      where.includes('\\')
        ? 'has a backslash in its name, which artifacts cannot have: rename it'
        : 'is not a valid output path',
    );
  }

  addFile(where: string, file: FoundFile): void {
    this.#files.set(where, file);
    this.#checkCount(this.#files.size, 'files');
  }

  addFolder(where: string, folder: FoundFolder): void {
    if (this.#folders.has(where)) return;
    this.#folders.set(where, folder);
    this.#checkCount(this.#folders.size, 'directories');
  }

  #checkCount(count: number, what: string): void {
    if (count > FILES_COUNT_MAX)
      throw new OutputProblem(`output "${this.#output}" has more than ${FILES_COUNT_MAX} ${what}`);
  }

  /** Returns the sorted result. A symlink to a file outside this output becomes a regular file. */
  end(skipsInvalid: boolean): FoundOutput {
    const isHere = (link: string): boolean => this.#files.has(link) || this.#folders.has(link);
    for (const [where, { real, link }] of this.#files)
      if (link !== undefined && !isHere(link)) this.#files.set(where, { real });
    for (const [where, { link, isDangling }] of this.#folders) {
      if (link === undefined || isDangling === true) continue;
      if (isHere(link) && !`${where}/`.startsWith(`${link}/`)) continue;
      if (!skipsInvalid)
        throw this.refuse(
          where,
          'is a symlink to a directory that is outside the output or contains the link: replace it with a directory, or remove it',
        );
      this.#folders.delete(where);
    }
    return { files: sorted(this.#files), folders: sorted(this.#folders) };
  }
}

function withRealParent(file: string): string {
  return path.join(followFixedLinks(path.dirname(file)), path.basename(file));
}

function sorted<T>(found: ReadonlyMap<string, T>): Map<string, T> {
  return new Map([...found].toSorted(([a], [b]) => (a < b ? -1 : 1)));
}

/** Lists a directory, first restoring read permission if the module removed it. */
function entriesOf(folder: string): Dirent[] {
  try {
    return readdirSync(folder, { withFileTypes: true });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EACCES') throw error;
    chmodSync(folder, 0o700);
    return readdirSync(folder, { withFileTypes: true });
  }
}
