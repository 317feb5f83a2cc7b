/** What reading a command line finds. */
import { PLACEHOLDER } from '../inputs/placeholders.ts';
import type { PathUse } from './path-uses.ts';

/**
 * A `certain` finding follows from the shell's syntax, or from the documented behaviour of a
 * standard program. A `guessed` one may warn, or choose among options that are all correct. It must
 * not change what a command does, or appear in an advised line.
 */
export type Certainty = 'certain' | 'guessed';

/**
 * - `test`: the command only asks about the file.
 * - `marker`: it touches or locks the file, and writes no content.
 * - `state`: the file is the value of an option such as `--checkpoint`.
 * - `continued`: a program with such an option may continue the file where its state says.
 */
export type PathPurpose = 'test' | 'marker' | 'state' | 'continued';

/**
 * What a command certainly does with the file that is at a path before the command starts.
 * - `read`: it needs the content.
 * - `test`: it asks whether the file exists, or what kind it is.
 * - `extend`: it keeps the content, as `>>` and `touch` do. An empty file is as good as none.
 * - `replace`: it discards the content, so only a directory at that path matters.
 */
export type Access = 'read' | 'test' | 'extend' | 'replace';

/** One word of a command. */
export interface Word {
  /** The word without its quotes. */
  readonly text: string;
  /** The position of the argument of `skein exec` that it is, or that it is part of. */
  readonly position: number;
  /** For a word of a shell script, its offset there and its text with the quotes. */
  readonly inScript?: { readonly start: number; readonly text: string };
}

/** A path in a command. It is certain if any other path to the same file has the same effect. */
export interface Mention {
  /** The path, with placeholders. It is absolute, on a share, or relative to the current directory. */
  readonly path: string;
  /** The part of the word that gives the path. */
  readonly typed: string;
  readonly word: Word;
  /** The program that gets the path, or '' for a redirection or an assignment. */
  readonly program: string;
  readonly use: PathUse;
  readonly purpose?: PathPurpose | undefined;
  /** It is undefined if that is unknown, or if the command may have made the file first. */
  readonly access?: Access | undefined;
  /** Whether it is tested only to create or remove it, so that the answer changes nothing else. */
  readonly isPreparatory?: boolean;
  /** Whether the shell or the program expands wildcards in it. */
  readonly isPattern: boolean;
  readonly certainty: Certainty;
}

export interface Named {
  readonly name: string;
  readonly certainty: Certainty;
}

export interface Call {
  /** The program without its directory. */
  readonly program: string;
  readonly args: readonly string[];
}

export interface Findings {
  /** The arguments, with a shell script as one of them. `Word.position` refers to this list. */
  readonly words: readonly string[];
  /**
   * The programs of all branches, with their wrappers. One is certain if the command needs it on the
   * node's PATH, and guessed if the command may bring it, or can do without it.
   */
  readonly programs: readonly Named[];
  readonly calls: readonly Call[];
  readonly paths: readonly Mention[];
  /** The environment variables that a shell script reads, but does not set. */
  readonly variables: readonly Named[];
}

export function isCertain({ certainty }: { readonly certainty: Certainty }): boolean {
  return certainty === 'certain';
}

export function certainIf(condition: boolean): Certainty {
  return condition ? 'certain' : 'guessed';
}

/** Returns the start of a path that is the same for all items: `out/` for `out/small-{}`. */
export function fixedPartOf({ path: template, isPattern }: Mention): string {
  const [start = ''] = template.split(PLACEHOLDER);
  const [fixed = ''] = start.split(isPattern ? /[$`*?[{]/ : /[$`]/);
  return fixed === template ? template : fixed.slice(0, fixed.lastIndexOf('/') + 1);
}
