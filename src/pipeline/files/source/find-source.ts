/** Finds the files that a pipeline's `source` selects, applying ignore files. */
import { constants } from 'node:fs';
import type { Dirent } from 'node:fs';
import path from 'node:path';
import { performance } from 'node:perf_hooks';
import { setImmediate } from 'node:timers/promises';
import type { FileMarks } from '../../../core/cell/spec/types.ts';
import { grouped } from '../../../core/text/count.ts';
import { sizeText } from '../../../core/text/size.ts';
import { normalizeRelativePath } from '../../fields/module/source.ts';
import { isWithin, realOf } from '../../git/run-git.ts';
import { exclusionsFrom, patternFrom, splitClimb, splitGlob } from './ignore-rules.ts';
import { SOURCE_BYTES_MAX, SOURCE_FILES_MAX } from '../../limits.ts';
import { quote } from '../../text/problems.ts';
import { localMetadata } from '../local-metadata.ts';
import { convertedScript } from '../windows-scripts.ts';
import { largestDirectory } from './largest-directory.ts';
import { BY_OUT, SourceFilter, toSlashes, type DirectoryRules } from './source-filter.ts';
import { SourceProblem } from './source-problem.ts';
import {
  contentWarnings,
  conversionWarnings,
  isLfsPointer,
  listOfPaths,
} from './source-warnings.ts';
import { accessSync, allowedPath, lstatSync, readlinkSync } from '../../disk.ts';

/** A local source file and its metadata at the time it was found. */
export interface LocalFile {
  /** The absolute path. */
  readonly file: string;
  /** The path relative to the source root, separated by `/`. */
  readonly path: string;
  readonly size: number;
  readonly executable: boolean;
  readonly marks: FileMarks;
  /** Whether it is a script whose CRLF line endings are sent as LF. */
  readonly isConverted?: boolean;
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
  /** Each warning continues a sentence that starts with "`source`". */
  readonly warnings: readonly string[];
  /**
   * Explains why a path is not among the source files. Returns the name of the ignore file that
   * excludes it, '' if no ignore file does, or undefined if the path is included.
   * @param where The path relative to `root`.
   */
  readonly excludedBy: (where: string) => string | undefined;
}

export interface SourceOptions {
  /** The directory for downloaded artifacts, which is left out. */
  readonly out?: string | undefined;
  /** Whether a file in `out` is an artifact of an earlier run, rather than the user's own. */
  readonly isDownloaded?: ((file: string) => boolean) | undefined;
  /** Whether Skein fetched the directory from a remote repository, so that git must work in it. */
  readonly isFetched?: boolean;
}

/** The file search yields to the event loop every this many milliseconds. */
const TURN_MS = 10;
/**
 * After the source files exceed a limit, the search continues for this long, so that the error can
 * name the largest directory.
 */
const COUNTING_MS = 1500;

/**
 * @param patterns The validated patterns of `source`.
 * @param directory The directory of the pipeline file.
 * @throws SourceProblem
 */
export async function findSource(
  patterns: readonly string[],
  directory: string,
  options: SourceOptions = {},
): Promise<FoundSource> {
  const wanted = patterns.filter((pattern) => !pattern.startsWith('!')).map(normalizeRelativePath);
  const excluded = patterns
    .filter((pattern) => pattern.startsWith('!'))
    .map((pattern) => normalizeRelativePath(pattern.slice(1)));
  // Patterns may start with `../`. The highest directory that they reach becomes the root.
  const climb = '../'.repeat(
    Math.max(0, ...wanted.map((each) => splitClimb(each).climb.length / 3)),
  );
  const written = allowedPath(path.resolve(directory, climb), 'metadata');
  const root = realOf(written) ?? written;
  const base = path.join(root, path.relative(written, directory));
  const filter = await SourceFilter.of(root, base, excluded);
  const search = new Search(root, base, filter, options);
  for (const pattern of wanted) await search.add(pattern);
  if (options.isFetched === true && filter.failure !== undefined)
    throw new SourceProblem(`cannot be listed, because ${filter.failure.message}`);
  const found = search.found();
  const misplaced = root === base ? [] : misplacedExclusions(excluded, climb, found);
  return { ...found, warnings: [...found.warnings, ...misplaced] };
}

/** Warns about `!` patterns that look as if they were meant to be relative to the root. */
function misplacedExclusions(
  excluded: readonly string[],
  climb: string,
  { root, files }: Pick<FoundSource, 'root' | 'files'>,
): string[] {
  const sent = [...files.values()];
  return excluded.flatMap((pattern) => {
    if (splitClimb(pattern).climb !== '') return [];
    const matches = exclusionsFrom([pattern], root);
    const missed = sent.find(({ file }) => matches(file, false));
    if (missed === undefined) return [];
    return `includes ${quote(missed.path)}, because ${quote(`!${pattern}`)} is relative to the pipeline file; to exclude it, write ${quote(`!${climb}${pattern}`)}`;
  });
}

class Search {
  /** The real path of the directory that becomes the working directory. */
  readonly #root: string;
  readonly #directory: string;
  readonly #filter: SourceFilter;
  /** The real path of the directory for downloaded artifacts. */
  readonly #out: string | undefined;
  readonly #isDownloaded: (file: string) => boolean;
  readonly #isFetched: boolean;
  /** What excludes each entry that the search skipped, by its path relative to the root. */
  readonly #skipped = new Map<string, string>();
  readonly #pointers: string[] = [];
  readonly #emptySubmodules = new Set<string>();
  readonly #files = new Map<string, LocalFile>();
  readonly #folders = new Map<string, FileMarks>();
  readonly #links = new Map<string, string>();
  readonly #leftOut: string[] = [];
  readonly #unreadable: string[] = [];
  #bytes = 0;
  #turnEnds = performance.now() + TURN_MS;
  #countingEnds = 0;

  constructor(root: string, directory: string, filter: SourceFilter, options: SourceOptions) {
    this.#root = root;
    this.#directory = directory;
    this.#filter = filter;
    this.#out = options.out === undefined ? undefined : realOf(options.out);
    this.#isDownloaded = options.isDownloaded ?? (() => false);
    this.#isFetched = options.isFetched === true;
  }

  async add(pattern: string): Promise<void> {
    const place = path.resolve(this.#directory, pattern);
    const there = lstatSync(place, { throwIfNoEntry: false });
    const where = this.#filter.below(place);
    if (there?.isDirectory() === true)
      await this.#walk(where, await this.#filter.above(where, true));
    else if (there !== undefined) this.#take(place, there.isSymbolicLink());
    else if (/[*?[{]/.test(pattern)) await this.#match(pattern);
    else
      throw new SourceProblem(
        `refers to ${quote(pattern)}, which does not exist in ${this.#directory}`,
      );
  }

  async #match(pattern: string): Promise<void> {
    const { fixed, rest } = splitGlob(pattern);
    const start = path.resolve(this.#directory, fixed);
    const before = this.#files.size + this.#links.size;
    if (lstatSync(start, { throwIfNoEntry: false })?.isDirectory() === true) {
      const where = this.#filter.below(start);
      const fits = patternFrom(rest, where);
      await this.#walk(where, await this.#filter.above(where, false), fits);
    }
    if (this.#files.size + this.#links.size === before)
      throw new SourceProblem(
        `refers to ${quote(pattern)}, which matches no files in ${this.#directory}, or only ignored ones`,
      );
  }

  /** @param fits If given, only the files that it accepts are added. */
  async #walk(
    where: string,
    above: DirectoryRules,
    fits?: (where: string) => boolean,
  ): Promise<void> {
    const folder = path.join(this.#filter.top, where);
    const open = await this.#filter.open(where, above);
    if (fits === undefined) this.#keepFolder(folder);
    if (open.entries.length === 0 && this.#filter.git.isSubmodule(where))
      this.#emptySubmodules.add(this.#inRoot(folder));
    for (const entry of open.entries) {
      if (performance.now() > this.#turnEnds) await this.#turn();
      const inner = where === '' ? entry.name : `${where}/${entry.name}`;
      const file = path.join(folder, entry.name);
      const isFolder = entry.isDirectory();
      // git does not list sockets and pipes, but they still get a warning.
      const isSpecial = !isFolder && !entry.isFile() && !entry.isSymbolicLink();
      const by =
        this.#filter.excludedBy(inner, isFolder, isSpecial ? { ...open, isListed: false } : open) ??
        (this.#isOut(file, entry) ? BY_OUT : undefined);
      if (by !== undefined) this.#skipped.set(this.#inRoot(file), by);
      else if (isFolder) await this.#walk(inner, open, fits);
      else if (fits?.(inner) === false) continue;
      else if (isSpecial) this.#leftOut.push(this.#inRoot(file));
      else this.#take(file, entry.isSymbolicLink());
    }
  }

  /** Whether an entry is the directory for downloaded artifacts, or a symlink to it. */
  #isOut(file: string, entry: Dirent): boolean {
    if (this.#out === undefined || isWithin(this.#directory, this.#out)) return false;
    return (entry.isSymbolicLink() ? realOf(file) : file) === this.#out;
  }

  #outWarnings(): string[] {
    const out = this.#out;
    if (out === undefined) return [];
    // Files that `source` names there are wanted, until artifacts are among them.
    const isUnavoidable = isWithin(this.#directory, out);
    const inside = path.join(out, path.sep);
    const isDoubtful = ({ file }: LocalFile): boolean =>
      file.startsWith(inside) && (isUnavoidable || this.#isDownloaded(file));
    if ([...this.#files.values()].some(isDoubtful))
      return [
        'includes files in the `--out` directory, so later runs may send the downloaded artifacts too; exclude them, or choose a separate directory',
      ];
    const where = this.#inRoot(out);
    const isSkipped = this.#skipped.get(where) === BY_OUT && !this.#folders.has(where);
    return isSkipped && this.#filter.git.isTracked(this.#filter.below(out))
      ? [`leaves out the tracked files in ${quote(where)}, which is the \`--out\` directory`]
      : [];
  }

  async #turn(): Promise<void> {
    this.#checkLimits();
    await setImmediate();
    this.#turnEnds = performance.now() + TURN_MS;
  }

  #inRoot(file: string): string {
    return toSlashes(path.relative(this.#root, file));
  }

  #keepFolder(folder: string): void {
    const where = this.#inRoot(folder);
    const there = lstatSync(folder, { throwIfNoEntry: false, bigint: true });
    if (where !== '' && there !== undefined)
      this.#folders.set(where, localMetadata(folder, there).marks);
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
    if (isLfsPointer(file, size)) this.#pointers.push(where);
    const metadata = localMetadata(file, there);
    // A fetched commit must give the same files on every system.
    const isConverted =
      !this.#isFetched && convertedScript({ file, size, ...metadata }) !== undefined;
    this.#files.set(where, {
      file,
      path: where,
      size,
      ...metadata,
      ...(isConverted && { isConverted }),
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
      `includes ${atEnd ? '' : 'more than '}${grouped(this.#files.size)} files, ${sizeText(this.#bytes)}${heavy === '' ? '' : `, mostly in ${quote(heavy)}`}; the limit is ${grouped(SOURCE_FILES_MAX)} files and ${sizeText(SOURCE_BYTES_MAX)}`,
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
      warnings: [
        ...this.#filter.warnings,
        ...contentWarnings(this.#pointers, [...this.#emptySubmodules]),
        ...conversionWarnings([...this.#files.values()]),
        ...this.#outWarnings(),
      ],
      excludedBy: (where) => this.#awayBy(where),
    };
  }

  #refuse(names: readonly string[], why: string): void {
    if (names.length === 0) return;
    throw new SourceProblem(
      `includes ${listOfPaths(names)}, which ${why}`,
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
      const place = real === undefined ? '' : toSlashes(path.relative(this.#root, real));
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
    const parts = where.split('/');
    for (let depth = 1; depth <= parts.length; depth++) {
      const by = this.#skipped.get(parts.slice(0, depth).join('/'));
      if (by !== undefined) return by;
    }
    return '';
  }
}
