/**
 * Finds the local files that a parameter names, and their paths in a module's working directory.
 */
import type { BigIntStats } from 'node:fs';
import { homedir } from 'node:os';
import path from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { FILES_COUNT_MAX } from '../../../core/cell/spec/limits.ts';
import type { BlobFolder, FileMarks } from '../../../core/cell/spec/types.ts';
import { isSystemFile, REPLACED_DIRECTORY } from '../../../core/lib/paths/system-files.ts';
import { isFileName, type FileParamType } from '../../params/given-files.ts';
import { descends, globOf, GlobSearch } from '../glob.ts';
import { quote } from '../../text/problems.ts';
import { isWithin, linkTarget } from '../links.ts';
import { localMetadata } from '../local-metadata.ts';
import { listOfChanges } from '../source/source-warnings.ts';
import { tryOr } from '../../../errors.ts';
import {
  allowedPath,
  currentBoundary,
  lstatSync,
  readdir,
  realpathSync,
  statSync,
} from '../../disk.ts';

/**
 * A local file and its metadata at the time it was found. The upload fails if the file changes
 * afterwards.
 */
export interface FoundFile {
  /** The absolute path with symlinks resolved, so that a file with two names is read once. */
  readonly file: string;
  /**
   * The path relative to the root of the uploaded tree, separated by `/`. For a single file, this
   * is the file name.
   */
  readonly path: string;
  readonly executable: boolean;
  readonly size: number;
  readonly modifiedNs: bigint;
  readonly marks: FileMarks;
  /** Set if the file is a symlink to this path in the same tree. */
  readonly link?: string;
}

export interface FoundTree {
  readonly files: readonly FoundFile[];
  readonly folders: readonly BlobFolder[];
  /** The system files, such as `.DS_Store`, that were skipped although the user has not chosen so. */
  readonly skipped?: readonly string[];
  /** Warnings about hidden files that wildcards passed over, in the form of `skippedNotice`. */
  readonly hiddenNotices?: readonly string[];
}

/** An error whose message continues a sentence that starts with "parameter NAME". */
export class FilesProblem extends Error {}

/** A given path does not exist, or a given pattern matches nothing. */
export class FilesMissing extends FilesProblem {}

/**
 * @param paths The paths and patterns. A parameter of type `file` has exactly one.
 * @param directory The base of relative paths.
 * @param isItems Whether the files become items, so that a matching directory does not bring its own.
 * @throws FilesProblem
 */
export async function findFiles(
  paths: readonly string[],
  directory: string,
  type: FileParamType,
  isItems = false,
): Promise<FoundTree> {
  const found = new Collection();
  const hiddenChecks: (() => Promise<string>)[] = [];
  for (const given of paths) {
    if (!tryOr(() => allowedPath(path.resolve(directory, given), 'metadata'), ''))
      throw new FilesProblem(`refers to ${quote(given)}, which is outside the repository`);
    const isLiteral =
      currentBoundary() !== undefined ||
      (await statOf(path.resolve(directory, given))) !== undefined;
    const text = isLiteral ? given : expandHome(given, homedir());
    const place = path.resolve(directory, text);
    const there = await statOf(place);
    if (there?.isFile() === true) {
      const name = path.basename(place);
      if (type === 'file' && !isFileName(name))
        throw new FilesProblem(
          `refers to ${quote(text)}, whose name is too long or not valid on every platform`,
        );
      found.add(foundFile(place, name, there), await realpath(place));
    } else if (there?.isDirectory() === true) {
      if (type === 'file')
        throw new FilesProblem(
          `must be a file, but ${quote(text)} is a directory; archive it, or declare the parameter with \`type: files\``,
        );
      await new FolderWalk(await realpath(place), found).all();
    } else if (there !== undefined)
      throw new FilesProblem(
        `must be ${type === 'file' ? 'a file' : 'files'}, but ${quote(text)} is neither a file nor a directory; upload its content with \`skein blob put -\` and pass blob:CID`,
      );
    else if (type === 'files' && hasPattern(text))
      hiddenChecks.push(await match(text, directory, found, isItems));
    else
      throw new FilesMissing(
        `refers to ${quote(text)}, which does not exist${path.isAbsolute(text) ? '' : ` in ${directory}`}`,
      );
  }
  const tree = found.tree();
  if (tree.files.length === 0)
    throw new FilesProblem(
      `matches no files: ${paths.map(quote).join(', ')} ${paths.length === 1 ? 'has' : 'have'} none${skippedHint(tree)}`,
    );
  const notices = await Promise.all(hiddenChecks.map((check) => check()));
  return { ...tree, hiddenNotices: notices.filter((notice) => notice !== '') };
}

/**
 * Lists a directory, which may be empty. `top` is the directory itself.
 * @throws FilesProblem
 */
export async function findDirectory(
  directory: string,
): Promise<FoundTree & { readonly top: BlobFolder }> {
  const there = await statOf(directory);
  if (there === undefined) throw nothingThere(directory);
  const found = new Collection();
  await new FolderWalk(await realpath(directory), found).all();
  return { ...found.tree(), top: foundFolder(directory, '', there) };
}

class Collection {
  readonly #files = new Map<string, FoundFile>();
  /** The real location of each file, by its path in the tree. */
  readonly #real = new Map<string, string>();
  readonly #folders = new Map<string, BlobFolder>();
  readonly #systemFiles = systemFilesChoice();
  readonly #skipped = new Set<string>();
  /** Counts the calls of `add`, even those for a file that is already there. */
  added = 0;

  /** Returns whether to skip a system file, and notes it unless the user has chosen. */
  skipsSystemFile(where: string): boolean {
    if (this.#systemFiles === '') this.#skipped.add(where);
    return this.#systemFiles !== 'send';
  }

  has(where: string): boolean {
    return this.#files.has(where);
  }

  /** @param real The file's location with all symlinks resolved. */
  add(file: FoundFile, real = file.file): void {
    const other = this.#files.get(file.path);
    if (other !== undefined && this.#real.get(file.path) !== real)
      throw new FilesProblem(
        `includes two files with the same path ${quote(file.path)}: ${other.file} and ${file.file}`,
      );
    this.added += 1;
    this.#files.set(file.path, file);
    this.#real.set(file.path, real);
    this.#checkCount();
  }

  /** Adds a directory. If its path was already added, the first directory's metadata is kept. */
  addFolder(folder: BlobFolder): void {
    if (!this.#folders.has(folder.path)) this.#folders.set(folder.path, folder);
    this.#checkCount();
  }

  /**
   * Returns the tree. A symlink whose target was not selected becomes an ordinary file or
   * directory.
   */
  tree(): FoundTree {
    const isThere = ({ link }: { readonly link?: string }): boolean =>
      link === undefined || this.#files.has(link) || this.#folders.has(link);
    return {
      files: Array.from(this.#files.values(), (file) => (isThere(file) ? file : withoutLink(file))),
      folders: Array.from(this.#folders.values(), (folder) =>
        isThere(folder) ? folder : withoutLink(folder),
      ),
      skipped: [...this.#skipped].filter((where) => !this.#files.has(where)),
    };
  }

  #checkCount(): void {
    if (this.#files.size > FILES_COUNT_MAX || this.#folders.size > FILES_COUNT_MAX)
      throw new FilesProblem(`includes more than ${FILES_COUNT_MAX} files; put them in an archive`);
  }
}

export function systemFilesChoice(): 'send' | 'skip' | '' {
  const choice = currentBoundary() ? '' : (process.env['SKEIN_SYSTEM_FILES'] ?? '');
  if (choice === 'send' || choice === 'skip' || choice === '') return choice;
  throw new FilesProblem(
    `cannot be read, because SKEIN_SYSTEM_FILES is ${quote(choice)} instead of \`send\` or \`skip\``,
  );
}

/** Returns a warning that continues a sentence that starts with "parameter NAME", or ''. */
export function skippedNotice({ skipped = [] }: FoundTree): string {
  if (skipped.length === 0) return '';
  return `leaves out system files: ${listOfChanges(skipped)}. To choose, set SKEIN_SYSTEM_FILES to \`send\` or \`skip\``;
}

function withoutLink<T extends { readonly link?: string }>(entry: T): Omit<T, 'link'> {
  const { link: _link, ...rest } = entry;
  return rest;
}

/** Expands a leading `~`, for paths that did not pass through a shell. */
export function expandHome(text: string, home: string): string {
  return text === '~' || text.startsWith('~/') ? path.join(home, text.slice(1)) : text;
}

export function hasPattern(text: string): boolean {
  return /[*?[{]/.test(text);
}

/**
 * Adds the files that match a glob pattern. Their paths are relative to the last directory before
 * the first wildcard, so `src/*.c` adds `main.c` rather than `src/main.c`.
 * @returns A function that names the skipped hidden files, once other patterns could add them.
 */
async function match(
  pattern: string,
  directory: string,
  found: Collection,
  isItems: boolean,
): Promise<() => Promise<string>> {
  const parts = pattern.split('/');
  const first = parts.findIndex(hasPattern);
  const root = path.resolve(
    directory,
    parts.slice(0, first).join('/') || (first === 1 ? '/' : '.'),
  );
  if ((await statOf(root))?.isDirectory() !== true)
    throw new FilesMissing(`refers to ${quote(pattern)}, but the directory ${root} does not exist`);
  const walk = new FolderWalk(await realpath(root), found);
  // A pattern selects a system file only by its name or, as with `._*`, by its leading dot.
  const isNamed = (name: string): boolean =>
    name.startsWith('.') || pattern.toLowerCase().includes(name.toLowerCase());
  let any = false;
  const search = new GlobSearch(root);
  const glob = globOf(parts.slice(first).join('/'));
  for await (const [file, entry] of search.find(glob)) {
    const names = path.relative(root, path.resolve(root, file)).split(path.sep);
    const where = names.join('/');
    const isSystem = names.some((name) => isSystemFile(name) && !isNamed(name));
    if (isSystem && (entry.isDirectory() || found.skipsSystemFile(where))) continue;
    any = (await walk.fits(where, !isItems && !descends(glob))) || any;
  }
  const checkHidden = (): Promise<string> =>
    search.hiddenNotice(glob, (where, kind) => !kind.isDirectory() && !found.has(where));
  if (any) return checkHidden;
  const hidden = await checkHidden();
  throw new FilesMissing(
    `refers to ${quote(pattern)}, which matches no files${path.isAbsolute(pattern) ? '' : ` in ${directory}`}${skippedHint(found.tree())}${hidden && `; it ${hidden}`}`,
  );
}

function skippedHint(tree: FoundTree): string {
  const notice = skippedNotice(tree);
  return notice === '' ? '' : `; it ${notice}`;
}

/**
 * Collects the files in a directory. Symlinks within it are preserved, and their content is also
 * included for nodes that do not create symlinks.
 */
class FolderWalk {
  /** The directory's path with symlinks resolved. */
  readonly #root: string;
  readonly #found: Collection;

  constructor(root: string, found: Collection) {
    this.#root = root;
    this.#found = found;
  }

  all(): Promise<void> {
    return this.#walk(this.#root, '', [this.#root]);
  }

  /** @param above The real paths of the enclosing directories, to detect symlink loops. */
  async #walk(
    real: string,
    inTree: string,
    above: readonly string[],
    isLinked = false,
  ): Promise<void> {
    const names = await readdir(real).catch((error: unknown) => refuse(real, error));
    for (const name of names.toSorted()) {
      const file = path.join(real, name);
      const where = inTree === '' ? name : `${inTree}/${name}`;
      if (name === REPLACED_DIRECTORY) continue;
      if (isSystemFile(name) && this.#found.skipsSystemFile(where)) continue;
      const { behind, link, there } = await this.#lookAt(file, true);
      if (!there.isDirectory()) {
        this.#found.add(foundFile(behind, where, there, link));
        continue;
      }
      if (above.includes(behind))
        throw new FilesProblem(
          `refers to ${quote(file)}, a symlink to one of its own parent directories`,
        );
      // Do not record directories that were reached through a symlink. The symlink's own entry
      // covers them.
      if (!isLinked) this.#found.addFolder(foundFolder(file, where, there, link));
      await this.#walk(behind, where, [...above, behind], isLinked || link !== undefined);
    }
  }

  /**
   * Adds a glob match to the collection. Returns whether it has any file.
   * @param where The match's path in the tree.
   * @param takesDirectory Whether a directory is added with its files, or left out.
   */
  async fits(where: string, takesDirectory: boolean): Promise<boolean> {
    const file = path.join(this.#root, ...where.split('/'));
    const { behind, link, there } = await this.#lookAt(file);
    if (!there.isDirectory()) {
      this.#found.add(foundFile(behind, where, there, link));
      return true;
    }
    if (!takesDirectory || where === '') return false;
    const before = this.#found.added;
    await this.#walk(behind, where, [this.#root, behind]);
    return this.#found.added > before;
  }

  /** @param isParentReal Whether the path has no symlink before its last part. */
  async #lookAt(
    file: string,
    isParentReal = false,
  ): Promise<{
    readonly behind: string;
    readonly link: string | undefined;
    readonly there: BigIntStats;
  }> {
    const itself = await briefly(() => lstatSync(file, { bigint: true })).catch((error: unknown) =>
      missing(file, error),
    );
    if (isParentReal && itself?.isSymbolicLink() === false)
      return { behind: file, link: undefined, there: itself };
    const there = itself?.isSymbolicLink() === true ? await statOf(file) : itself;
    if (there === undefined) throw nothingThere(file);
    const behind = await realpath(file).catch((error: unknown) => refuse(file, error));
    // A symlink that points outside the directory would be broken on other nodes, so upload its
    // target's content instead.
    if (itself?.isSymbolicLink() !== true || !isWithin(this.#root, behind))
      return { behind, link: undefined, there };
    return { behind, link: await linkTarget(this.#root, file, behind), there };
  }
}

/** Returns undefined if the path does not exist. */
function statOf(file: string): Promise<BigIntStats | undefined> {
  return briefly(() => statSync(file, { bigint: true })).catch((error: unknown) =>
    missing(file, error),
  );
}

function realpath(file: string): Promise<string> {
  return briefly(() => realpathSync(file));
}

/** Synchronous calls yield to the event loop after this long. */
const TURN_MS = 10;
let turnEndsAt = 0;

/** Makes a synchronous call, which takes a fraction of the time of a trip to the thread pool. */
async function briefly<T>(call: () => T): Promise<T> {
  if (performance.now() > turnEndsAt) {
    await setImmediate();
    turnEndsAt = performance.now() + TURN_MS;
  }
  return call();
}

function missing(file: string, error: unknown): undefined {
  const { code } = error as NodeJS.ErrnoException;
  if (code !== 'ENOENT' && code !== 'ENOTDIR') refuse(file, error);
}

/**
 * Explains why a listed file cannot be found. Either it is a broken symlink, or its name is not
 * UTF-8 and was decoded with U+FFFD.
 */
function nothingThere(file: string): FilesProblem {
  return new FilesProblem(
    `refers to ${quote(file)}, ${path.basename(file).includes('\ufffd') ? 'whose name is not UTF-8; rename it' : 'which is a broken symlink'}`,
  );
}

function foundFile(file: string, where: string, there: BigIntStats, link?: string): FoundFile {
  if (!there.isFile())
    throw new FilesProblem(`refers to ${quote(file)}, which is neither a file nor a directory`);
  checkName(file, where);
  return {
    file,
    path: where,
    size: Number(there.size),
    modifiedNs: there.mtimeNs,
    ...localMetadata(file, there),
    ...(link === undefined ? {} : { link }),
  };
}

function foundFolder(file: string, where: string, there: BigIntStats, link?: string): BlobFolder {
  checkName(file, where);
  return {
    path: where,
    marks: localMetadata(file, there).marks,
    ...(link === undefined ? {} : { link }),
  };
}

function checkName(file: string, where: string): void {
  if (/[\\\0]/.test(where) || !where.isWellFormed())
    throw new FilesProblem(`refers to ${quote(file)}, whose name is not valid on every platform`);
}

/** @throws FilesProblem if the file has changed since it was found. */
export async function checkUnchanged(
  { file, size, modifiedNs }: FoundFile,
  sizeRead: number,
): Promise<void> {
  const there = await statOf(file);
  if (
    there === undefined ||
    sizeRead !== size ||
    Number(there.size) !== size ||
    there.mtimeNs !== modifiedNs
  )
    throw new FilesProblem(
      `refers to ${quote(file)}, which changed while it was being read; try again when nothing is writing to it`,
    );
}

function refuse(file: string, error: unknown): never {
  const { code, message } = error as NodeJS.ErrnoException;
  throw new FilesProblem(
    `refers to ${quote(file)}, which cannot be read: ${code === 'EACCES' || code === 'EPERM' ? 'permission denied' : message}`,
  );
}
