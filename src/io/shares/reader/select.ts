/**
 * Selects files on a share by the rules of a local `files` parameter. Unlike there, a directory
 * that a pattern cannot read is an error.
 */
import { lstatSync } from 'node:fs';
import path from 'node:path';
import { FILES_COUNT_MAX } from '../../../core/cell/spec/limits.ts';
import { isSystemFile } from '../../../core/lib/paths/system-files.ts';
import { hasPattern } from '../../../pipeline/files/find-files.ts';
import { globOf, GlobSearch } from '../../../pipeline/files/glob.ts';
import { isSafePath } from '../../../protocol/tree-codec.ts';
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
  /** Names the hidden files that a pattern without matches has passed over, or is ''. */
  hiddenNotice = '';
  readonly #view: ShareView;
  readonly #base: string;

  constructor(view: ShareView, base: string) {
    this.#view = view;
    this.#base = base;
  }

  /** @param pattern A pattern, the name of a file, or '' for everything. */
  async add(pattern: string): Promise<void> {
    if (kindAt(this.#view, this.#base) !== 'directory')
      throw new PathProblem('refers to a directory that does not exist', true);
    if (pattern === '') return this.#walk('', [this.#find('').real]);
    if (kindAt(this.#view, below(this.#base, pattern)) === undefined) return this.#match(pattern);
    if (!isSkipped(pattern, pattern)) this.#take(pattern, this.#find(pattern));
  }

  /** @param above The real paths of the enclosing directories, to detect symlink loops. */
  async #walk(directory: string, above: readonly string[]): Promise<void> {
    for (const { name } of this.#at(directory, (full) => this.#view.children(full))) {
      if (isSkipped(name, '')) continue;
      await this.#view.pause();
      const where = below(directory, name);
      const entry = this.#find(where);
      if (entry.kind !== 'directory') this.#take(where, entry);
      else if (above.includes(entry.real))
        throw entryProblem(where, new PathProblem('is a symlink to one of its parent directories'));
      else await this.#walk(where, [...above, entry.real]);
    }
  }

  async #match(pattern: string): Promise<void> {
    const view = this.#view;
    const root = this.#find('').real;
    const look = async <T>(place: string, call: (full: string) => T): Promise<T> => {
      await view.pause();
      const where = path.relative(root, place).replaceAll(path.sep, '/');
      try {
        return call(below(this.#base, where));
      } catch (error) {
        const isAbsent = problemOf(error).isMissing && !where.includes('\ufffd');
        throw isAbsent ? new Error('no match') : entryProblem(where, error);
      }
    };
    const search = new GlobSearch(
      root,
      (place) =>
        look(place, (full) => view.children(full).filter(({ name }) => !isSkipped(name, pattern))),
      undefined,
      (place) => look(place, (full) => lstatSync(place === root ? root : view.placeOf(full))),
    );
    const glob = globOf(pattern);
    for await (const [where, kind] of search.find(glob)) {
      if (kind.isDirectory() || OWN_FILE.test(where)) continue;
      await view.pause();
      const entry = this.#find(where);
      if (entry.kind !== 'directory') this.#take(where, entry);
    }
    if (this.files.size > 0) return;
    const notice = search.hiddenNotice(glob, (_where, kind) => kind.isFile());
    this.hiddenNotice = await notice.catch(() => '');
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

/** A pattern selects a system file only by its name or, as with `._*`, by its leading dot. */
function isSkipped(name: string, pattern: string): boolean {
  if (OWN_FILE.test(name)) return true;
  // A share is often the top of a file system, where only root can read `lost+found`.
  if (!isSystemFile(name) && name !== 'lost+found') return false;
  if (pattern === '') return true;
  return !name.startsWith('.') && !pattern.toLowerCase().includes(name.toLowerCase());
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
