/**
 * Maps one output of a module to its paths in the results directory. Files may be renamed to avoid
 * collisions, so symlinks are updated to point to the new names.
 */
import type { BlobFolder, BlobFile } from '../../core/cell/spec/types.ts';
import {
  belowPattern,
  folderBelowPattern,
  isComputed,
} from '../../core/lib/paths/output-pattern.ts';
import { safePath, type ResultMaker } from '../artifact-paths.ts';
import type { ResultFile, ResultNames } from './result-names.ts';

/** A file whose path and symlink target are relative to the download directory. */
export type DownloadFile = Omit<BlobFile, 'cid'> & { readonly cid: string };

/** The entries of an output, with the paths that they had in the working directory. */
export interface OutputTree {
  readonly files: readonly DownloadFile[];
  readonly folders: readonly BlobFolder[];
}

/** The entries of an output, with paths relative to the results directory. */
export interface NamedTree {
  readonly files: readonly DownloadFile[];
  /** The symlinks that point to directories. */
  readonly links: readonly BlobFolder[];
  readonly folders: readonly BlobFolder[];
}

/** An entry that was renamed because its path collides with that of another result. */
export interface Renamed {
  readonly from: string;
  readonly to: string;
}

export class ResultTree {
  readonly maker: ResultMaker;
  readonly #output: string;
  readonly #pattern: string;
  readonly #files: readonly DownloadFile[];
  readonly #links: readonly BlobFolder[];
  readonly #folders: readonly BlobFolder[];

  constructor(
    maker: ResultMaker,
    output: string,
    { pattern, files, folders }: OutputTree & { readonly pattern: string },
  ) {
    this.maker = maker;
    this.#output = output;
    this.#pattern = pattern;
    this.#files = files;
    this.#links = folders.filter(({ link }) => link !== undefined);
    this.#folders = folders.filter(({ link }) => link === undefined);
  }

  /**
   * The entries that need a unique name: files, and symlinks to directories. Real directories are
   * excluded, because modules can share them.
   */
  get results(): readonly ResultFile[] {
    return [...this.#files, ...this.#links].map(({ path }) => this.#result(path));
  }

  named(names: ResultNames): NamedTree & { readonly renamed: readonly Renamed[] } {
    const given = new Map(
      [...this.#files, ...this.#links].map(({ path }) => [path, names.nameOf(this.#result(path))]),
    );
    const folderOf = (path: string): string => {
      const below = folderBelowPattern(path, this.#pattern);
      return below === '' ? '' : names.folderOf({ maker: this.maker, path: safePath(below) });
    };
    return {
      files: this.#files.map(({ link, ...file }) => {
        const to = link === undefined ? undefined : given.get(link);
        return { ...file, path: given.get(file.path)!, ...(to === undefined ? {} : { link: to }) };
      }),
      links: this.#links.map(({ path, marks, link }) => ({
        path: given.get(path)!,
        marks,
        link: given.get(link!) ?? folderOf(link!),
      })),
      folders: this.#folders
        .map((folder) => ({ ...folder, path: folderOf(folder.path) }))
        .filter(({ path }) => path !== ''),
      renamed: [...given]
        .map(([path, to]) => ({ from: this.#result(path).path, to }))
        .filter(({ from, to }) => from !== to),
    };
  }

  #result(path: string): ResultFile {
    return {
      maker: this.maker,
      output: this.#output,
      path: safePath(belowPattern(path, this.#pattern)),
      keepsDirectory: isComputed(this.#pattern),
    };
  }
}
