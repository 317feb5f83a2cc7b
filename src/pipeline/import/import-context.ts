/** The context that is passed to the importer of each workflow format. */
import type { Notes } from './notes.ts';
import type { Sources } from './sources.ts';

/**
 * Imports another workflow of the same repository as a reusable pipeline. Returns undefined if the
 * file does not exist.
 */
export type ImportReusable = (
  file: string,
) => { readonly name: string; readonly hasSource: boolean } | undefined;

export interface ImportContext {
  readonly notes: Notes;
  /** A short name that keeps this project's cache keys and concurrency groups apart from others. */
  readonly project: string;
  /**
   * Reads other files of the repository whose content is inlined, such as includes and local
   * actions.
   */
  readonly sources: Sources;
  readonly importReusable: ImportReusable;
}
