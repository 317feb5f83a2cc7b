/** Finds what an output names: the file or folder of that name; where there is none, all that fits it as a pattern. */
import type { Dirent } from 'node:fs';
import fs, { chmod, lstat, readdir, realpath, stat } from 'node:fs/promises';
import path from 'node:path';
import { FILES_COUNT_MAX } from '../../../core/cell/spec/limits.ts';
import type { FileMarks } from '../../../core/cell/spec/types.ts';
import { isWithin, linkTarget } from '../../../pipeline/files/links.ts';
import { suggest } from '../../../pipeline/text/suggest.ts';
import { isSafePath } from '../../../protocol/tree-codec.ts';
import { readMarks } from '../../file-marks.ts';

/** What the module did wrong, as its error says it. */
export class OutputProblem extends Error {}

/** No file is there. */
export class NothingFound extends OutputProblem {}

interface FoundFile {
  /** Behind all links, absolute. */
  readonly real: string;
  /** It is a symbolic link to this path of the same output. */
  readonly link?: string;
}

interface FoundFolder {
  readonly marks: FileMarks;
  readonly link?: string;
}

/** By path, sorted. */
export interface FoundOutput {
  readonly files: ReadonlyMap<string, FoundFile>;
  readonly folders: ReadonlyMap<string, FoundFolder>;
}

type Kind = Pick<Dirent, 'isFile' | 'isDirectory' | 'isSymbolicLink'>;

/** Signs that a pattern fits several names with, and that names have as well. In brackets they stand for themselves. */
const SIGNS = /[[\](]/g;

/**
 * @returns the path that an output names if there is something of that name, as its files are called; '' for the work
 * folder. Undefined for what is a pattern whatever there is: a star is hardly ever part of a name.
 */
export function namedPath(pattern: string): string | undefined {
  if (pattern.includes('*')) return undefined;
  const plain = path.posix.normalize(pattern).replace(/\/$/, '');
  return plain === '.' ? '' : plain;
}

export class OutputFinder {
  readonly #root: string;
  /** What folders really are, and their marks; undefined for those outside. */
  readonly #folders = new Map<
    string,
    { readonly real: string; readonly marks: FileMarks } | undefined
  >();

  /** @param root the work folder, behind all links. */
  constructor(root: string) {
    this.#root = root;
  }

  /** Throws NothingFound, OutputProblem for what cannot travel; file-system errors. */
  async find(output: string, pattern: string): Promise<FoundOutput> {
    const found = new Findings(output);
    const named = namedPath(pattern);
    const there = named === undefined ? undefined : await this.#kindOf(named);
    if (named === undefined || there === undefined) await this.#match(found, pattern);
    else if (there.isDirectory()) await this.#all(found, named);
    else await this.#add(found, named, there);
    const ended = found.end();
    if (!found.hasFiles)
      throw new NothingFound(
        `output "${output}": no file matches ${JSON.stringify(pattern)}${await this.#nearest(pattern)}`,
      );
    return ended;
  }

  /** What was probably meant: the same but for large letters, or but for a slip of the pen. */
  async #nearest(pattern: string): Promise<string> {
    const folder = path.posix.dirname(pattern);
    const wanted = path.posix.basename(pattern);
    if (!isSafePath(pattern) || /[*?[{(]/.test(folder)) return '';
    const names = await readdir(this.#absolute(folder)).catch(() => []);
    const others = names.filter((name) => name !== wanted);
    const ending = /^\*(\.\w+)$/.exec(wanted)?.[1]?.toLowerCase();
    const near =
      ending === undefined
        ? suggest(wanted, others)
        : others.find((name) => name.toLowerCase().endsWith(ending));
    return near === undefined ? '' : `; there is ${JSON.stringify(path.posix.join(folder, near))}`;
  }

  /** What is there of that name; a link to a folder is one. */
  async #kindOf(where: string): Promise<Kind | undefined> {
    const file = this.#absolute(where);
    const behind = await stat(file).catch(() => undefined);
    return behind?.isDirectory() === true ? behind : await lstat(file).catch(() => undefined);
  }

  /** A folder that only fits is nothing by itself, unless all that is below something was asked for. */
  async #match(found: Findings, pattern: string): Promise<void> {
    const isDeep = /(?:^|\/)\*\*\/?$/.test(pattern);
    // Parts of it may be names all the same, as in `pages/[id]/*.js`.
    for (const tried of new Set([pattern.replaceAll(SIGNS, '[$&]'), pattern])) {
      for await (const entry of fs.glob(tried, { cwd: this.#root, withFileTypes: true })) {
        const where = path
          .relative(this.#root, path.join(entry.parentPath, entry.name))
          .split(path.sep)
          .join('/');
        if (!entry.isDirectory()) await this.#add(found, where, entry);
        else if (isDeep && where !== '') await this.#addFolder(found, where);
      }
      if (found.hasFiles) return;
    }
  }

  /** Also what a pattern passes over, as `.htaccess`. */
  async #all(found: Findings, where: string): Promise<void> {
    if (where !== '') await this.#addFolder(found, where);
    for (const entry of await entriesOf(this.#absolute(where))) {
      const below = where === '' ? entry.name : `${where}/${entry.name}`;
      if (entry.isDirectory()) await this.#all(found, below);
      else await this.#add(found, below, entry);
    }
  }

  /** A link is followed as long as it stays inside: what lies outside is not the module's to give away. */
  async #add(found: Findings, where: string, kind: Kind): Promise<void> {
    found.check(where);
    const folder = await this.#above(found, where);
    const file = path.join(folder, path.posix.basename(where));
    if (kind.isFile()) return found.addFile(where, { real: file });
    if (!kind.isSymbolicLink()) throw found.refuse(where, 'is neither a file nor a link to one');
    const real = await realpath(file).catch(() => '');
    if (real === '') throw found.refuse(where, 'is a link to nothing');
    if (!isWithin(this.#root, real)) throw found.refuse(where, 'leads out of the work folder');
    const behind = await stat(real, { bigint: true });
    const link = await linkTarget(this.#root, file, real);
    if (behind.isDirectory()) found.addFolder(where, { marks: readMarks(behind), link });
    else if (behind.isFile()) found.addFile(where, { real, link });
    else throw found.refuse(where, 'is a link to something that is no file');
  }

  async #addFolder(found: Findings, where: string): Promise<void> {
    found.check(where);
    await this.#above(found, `${where}/`);
  }

  /** Adds the folders in which a path lies. @returns the innermost, behind all links. */
  async #above(found: Findings, where: string): Promise<string> {
    let real = this.#root;
    for (let at = where.indexOf('/'); at !== -1; at = where.indexOf('/', at + 1)) {
      const above = where.slice(0, at);
      const folder = await this.#folder(this.#absolute(above));
      if (folder === undefined) throw found.refuse(where, 'leads out of the work folder');
      found.addFolder(above, { marks: folder.marks });
      ({ real } = folder);
    }
    return real;
  }

  async #folder(
    folder: string,
  ): Promise<{ readonly real: string; readonly marks: FileMarks } | undefined> {
    if (this.#folders.has(folder)) return this.#folders.get(folder);
    const real = await realpath(folder);
    const known = isWithin(this.#root, real)
      ? { real, marks: readMarks(await stat(real, { bigint: true })) }
      : undefined;
    this.#folders.set(folder, known);
    return known;
  }

  #absolute(where: string): string {
    return path.join(this.#root, ...where.split('/'));
  }
}

/** Of one output. */
class Findings {
  readonly #output: string;
  readonly #files = new Map<string, FoundFile>();
  readonly #folders = new Map<string, FoundFolder>();

  constructor(output: string) {
    this.#output = output;
  }

  get hasFiles(): boolean {
    return this.#files.size > 0;
  }

  refuse(where: string, why: string): OutputProblem {
    return new OutputProblem(
      `output "${this.#output}": ${JSON.stringify(where.slice(0, 200))} ${why}`,
    );
  }

  check(where: string): void {
    if (isSafePath(where)) return;
    throw this.refuse(
      where,
      where.includes('\\')
        ? 'has a backslash in its name, which files that travel cannot have: rename it'
        : 'cannot be the path of an output',
    );
  }

  addFile(where: string, file: FoundFile): void {
    this.#files.set(where, file);
    this.#checkCount(this.#files.size, 'files');
  }

  addFolder(where: string, folder: FoundFolder): void {
    if (this.#folders.has(where)) return;
    this.#folders.set(where, folder);
    this.#checkCount(this.#folders.size, 'folders');
  }

  #checkCount(count: number, what: string): void {
    if (count > FILES_COUNT_MAX)
      throw new OutputProblem(`output "${this.#output}" has more than ${FILES_COUNT_MAX} ${what}`);
  }

  /** A link to a file that is no part of the output is as good as the file. */
  end(): FoundOutput {
    const isHere = (link: string): boolean => this.#files.has(link) || this.#folders.has(link);
    for (const [where, { real, link }] of this.#files)
      if (link !== undefined && !isHere(link)) this.#files.set(where, { real });
    for (const [where, { link }] of this.#folders)
      if (link !== undefined && (!isHere(link) || `${where}/`.startsWith(`${link}/`)))
        throw this.refuse(
          where,
          'is a link to a folder that is no other part of the output: leave a folder, or remove the link',
        );
    return { files: sorted(this.#files), folders: sorted(this.#folders) };
  }
}

function sorted<T>(found: ReadonlyMap<string, T>): Map<string, T> {
  return new Map([...found].toSorted(([a], [b]) => (a < b ? -1 : 1)));
}

/** Of a folder that the module made: it may have closed it, to itself as well. */
async function entriesOf(folder: string): Promise<Dirent[]> {
  try {
    return await readdir(folder, { withFileTypes: true });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EACCES') throw error;
    await chmod(folder, 0o700);
    return await readdir(folder, { withFileTypes: true });
  }
}
