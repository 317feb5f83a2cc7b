/**
 * Selects files on a share by the rules of a local `files` parameter. Unlike there, a directory
 * that a pattern cannot read is an error.
 */
import { lstatSync, type Dirent } from 'node:fs';
import path from 'node:path';
import { FILES_COUNT_MAX } from '../../../../core/cell/spec/limits.ts';
import { withoutDirectoriesMark } from '../../../../core/cell/spec/shares/share-selection.ts';
import { isServerFile, isSystemFile } from '../../../../core/lib/paths/system-files.ts';
import { hasPattern } from '../../../../pipeline/files/params/find-files.ts';
import { globMatcher, globOf, GlobSearch } from '../../../../pipeline/files/glob.ts';
import type { LeftOut } from '../../../../pipeline/files/params/param-files.ts';
import { listOfChanges } from '../../../../pipeline/files/source/source-warnings.ts';
import { isSafePath } from '../../../../protocol/blobs/tree-codec.ts';
import { entryProblem, PathProblem, problemOf } from './problem.ts';
import { below, type Entry, type ShareView } from './share-view.ts';

/** Splits a file, directory or pattern into the directory of its tree, and the rest. */
export function splitSelection(view: ShareView, where: string): [base: string, pattern: string] {
  const parts = where.split('/');
  const kind = hasPattern(where) ? kindAt(view, where) : view.find(where).kind;
  if (kind === 'directory') return [where, ''];
  const first = kind === undefined ? parts.findIndex(hasPattern) : -1;
  return [parts.slice(0, first).join('/'), parts.slice(first).join('/')];
}

export class Selection {
  /** The files by their paths below the base directory. */
  readonly files = new Map<string, Entry>();
  /** Whether a matching directory has brought any of them. */
  hasDirectoryFiles = false;
  readonly #systemFiles: string[] = [];
  #findHidden: (() => Promise<string>) | undefined;
  readonly #view: ShareView;
  readonly #base: string;

  constructor(view: ShareView, base: string) {
    this.#view = view;
    this.#base = base;
  }

  /** @param pattern A pattern, the name of a file, or '' for everything. */
  async add(marked: string): Promise<void> {
    const pattern = withoutDirectoriesMark(marked);
    if (kindAt(this.#view, this.#base) !== 'directory')
      throw new PathProblem('refers to a directory that does not exist', true);
    if (pattern === '') return this.#walk('', [this.#find('').real]);
    if (kindAt(this.#view, below(this.#base, pattern)) === undefined)
      return this.#match(pattern, pattern !== marked);
    if (!isSkipped(pattern, pattern)) this.#take(pattern, this.#find(pattern));
  }

  async leftOut(): Promise<LeftOut> {
    const names = this.#systemFiles.filter(
      (where) => !OWN_FILE.test(where) && where !== 'lost+found',
    );
    const system = names.length === 0 ? '' : listOfChanges(names.sort());
    return { system, hidden: (await this.#findHidden?.()) ?? '' };
  }

  /** @param above The real paths of the enclosing directories, to detect symlink loops. */
  async #walk(directory: string, above: readonly string[]): Promise<void> {
    for (const { name } of this.#at(directory, (full) => this.#view.children(full))) {
      await this.#view.pause();
      const where = below(directory, name);
      if (isSkipped(name, '')) {
        this.#systemFiles.push(where);
        continue;
      }
      const entry = this.#find(where);
      if (entry.kind !== 'directory') this.#take(where, entry);
      else if (above.includes(entry.real))
        throw entryProblem(where, new PathProblem('is a symlink to one of its parent directories'));
      else await this.#walk(where, [...above, entry.real]);
    }
  }

  async #match(pattern: string, takesDirectories: boolean): Promise<void> {
    const view = this.#view;
    const root = this.#find('').real;
    const glob = globOf(pattern);
    const matches = globMatcher(glob);
    // The search for hidden files only warns, so it passes over what it cannot or need not read.
    let isForHidden = false;
    const look = async <T>(place: string, call: (full: string, where: string) => T): Promise<T> => {
      await view.pause();
      const where = path.relative(root, place).replaceAll(path.sep, '/');
      try {
        return call(below(this.#base, where), where);
      } catch (error) {
        const isAbsent = problemOf(error).isMissing && !where.includes('\ufffd');
        throw isAbsent || isForHidden ? new Error('no match') : entryProblem(where, error);
      }
    };
    const children = (full: string, directory: string): Dirent[] => {
      if (isForHidden && isServerFile(path.posix.basename(directory))) return [];
      return view.children(full).filter((entry) => {
        if (!isSkipped(entry.name, pattern)) return true;
        const where = below(directory, entry.name);
        const mayEnter = /\/|\*\*/.test(glob) && !entry.name.startsWith('.');
        if (entry.isDirectory() ? mayEnter : matches(where)) this.#systemFiles.push(where);
        return false;
      });
    };
    const search = new GlobSearch(
      root,
      (place) => look(place, children),
      undefined,
      (place) => look(place, (full) => lstatSync(place === root ? root : view.placeOf(full))),
    );
    const directories = new Map<string, string>();
    for await (const [where, kind] of search.find(glob)) {
      if ((kind.isDirectory() && !takesDirectories) || OWN_FILE.test(where)) continue;
      await view.pause();
      const entry = this.#find(where);
      if (entry.kind !== 'directory') this.#take(where, entry);
      else if (takesDirectories && where !== '') directories.set(where, entry.real);
    }
    const matched = this.files.size;
    for (const [where, real] of directories) await this.#walk(where, [root, real]);
    this.hasDirectoryFiles ||= this.files.size > matched;
    isForHidden = true;
    this.#findHidden = () =>
      search.hiddenNotice(glob, (where, kind) => !kind.isDirectory() && !this.files.has(where));
  }

  #take(where: string, entry: Entry): void {
    if (entry.kind !== 'file')
      throw entryProblem(where, new PathProblem('is neither a file nor a directory'));
    if (!isSafePath(where))
      throw entryProblem(where, new PathProblem('is too long or not valid on every platform'));
    if (this.files.set(where, entry).size > FILES_COUNT_MAX)
      throw new PathProblem(`includes more than ${FILES_COUNT_MAX} files; select fewer`);
  }

  #find(where: string): Entry {
    return this.#at(where, (full) => this.#view.find(full));
  }

  #at<T>(where: string, call: (full: string) => T): T {
    try {
      return call(below(this.#base, where));
    } catch (error) {
      throw entryProblem(where, error);
    }
  }
}

/** Matches the temporary files of `publish`, and the marker of a new share. */
const OWN_FILE = /(?:^|\/)\.skein-/;

/**
 * A pattern selects a system file only by its name or, as with `._*`, by its leading dot. A file
 * server's own files must be named.
 */
function isSkipped(name: string, pattern: string): boolean {
  if (OWN_FILE.test(name)) return true;
  if (!isSystemFile(name) && !isServerFile(name)) return false;
  if (pattern === '') return true;
  const isNamed = pattern.toLowerCase().includes(name.toLowerCase());
  return !isNamed && (isServerFile(name) || !name.startsWith('.'));
}

/** Returns undefined if nothing is there. */
function kindAt(view: ShareView, where: string): Entry['kind'] | undefined {
  try {
    return view.find(where).kind;
  } catch (error) {
    // A file system may reject a pattern as a name.
    const { code } = error as NodeJS.ErrnoException;
    if (problemOf(error).isMissing || code === 'ENAMETOOLONG' || code === 'EINVAL')
      return undefined;
    throw error;
  }
}
