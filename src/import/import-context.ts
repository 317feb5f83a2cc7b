/** The context that is passed to the importer of each workflow format. */
import type { InputNode } from '../pipeline/text/input.ts';
import type { Draft } from './draft.ts';
import type { Notes } from './notes.ts';
import type { Sources } from './sources.ts';

/** The expressions that a caller passes for the secrets of a workflow, by name in upper case. */
export type PassedSecrets = Readonly<Record<string, string>> | 'inherit';

export interface ImportedReusable {
  readonly name: string;
  readonly hasSource: boolean;
  /** The pipeline, or undefined if it is still being imported because it uses itself. */
  readonly draft: Draft | undefined;
}

/** A translation of a workflow for one caller, which is written to a file of its own. */
export interface Variant {
  /** The name of that file. */
  readonly name: string;
  readonly read: (root: InputNode, context: ImportContext) => Draft;
}

/**
 * Imports another workflow of the same repository as a reusable pipeline, once for each set of
 * secrets. Returns undefined if the file does not exist.
 */
export type ImportReusable = (
  file: string,
  secrets?: PassedSecrets,
  variant?: Variant,
) => ImportedReusable | undefined;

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
  /** Whether setup actions become `packages` instead of `requires.tools`. */
  readonly usesPackages?: boolean;
  /** Set if this file is imported because another workflow calls it. */
  readonly passedSecrets?: PassedSecrets | undefined;
}
