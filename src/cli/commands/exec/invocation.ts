/**
 * Describes the command of `skein exec` as the data that a node runs. The working directory holds the
 * command's files below `FILES`, and its standard streams beside them.
 */
import path from 'node:path';
import type { InvocationSpec, RunSpec } from '../../../core/cell/spec/types.ts';
import { usageError } from '../../../errors.ts';
import { unexpandedExpressions } from '../../../pipeline/expressions/shell-scan.ts';
import { interpreterPattern } from '../../../pipeline/shell/interpreters.ts';
import { PLACEHOLDER, variableOf } from './inputs/placeholders.ts';

export const FILES = 'files';
/**
 * The directory that mirrors `LocalFiles.root`. It has spare parents below `FILES`, so that a file
 * that the command writes to `../results` is noticed instead of lost.
 */
export const MIRROR = `${FILES}/_/_/_`;
export const STDIN = 'stdin';
export const STDOUT = 'stdout';

/**
 * What a module runs: the only command, or one for each of its items. An item of `trees` is a
 * directory, or has files of its own from `--in`.
 */
export type ModuleKind = 'command' | 'values' | 'files' | 'shared' | 'trees';

export interface Invocation {
  /** The program and its arguments as typed. */
  readonly words: readonly string[];
  readonly isShell: boolean;
  readonly env: ReadonlyMap<string, string>;
  /** The directory in which the command starts. */
  readonly directory: string;
  /** Further directories to create before the command starts. */
  readonly directories: readonly string[];
  /** The paths of `--in` on shares. The node replaces them in `words` with its own paths. */
  readonly shareInputs?: readonly string[] | undefined;
  readonly hasStdin: boolean;
  /** Whether standard output goes to the file `STDOUT` instead of the log. */
  readonly capturesStdout: boolean;
}

const SHELLS = new RegExp(`^${interpreterPattern('exec-script')}$`);

/**
 * @param omitsUnchanged Whether only new and changed files are downloaded.
 * @throws SkeinError OPTION_INVALID if a placeholder is where a shell cannot take a value
 */
export function invocationSpecOf(
  {
    words,
    isShell,
    env,
    directory,
    directories,
    hasStdin,
    capturesStdout,
    shareInputs = [],
  }: Invocation,
  hasItems: boolean,
  omitsUnchanged: boolean,
): InvocationSpec {
  const typed = isShell ? [words.join(' ')] : words;
  const scriptAt = isShell ? 0 : scriptPosition(words);
  const paths = shareInputs.map(
    (text) => `(?<![\\w/])${text.replaceAll(/[^\w\s]/g, '\\$&')}(?=$|[\\s/"'\`,:;|&<>)])`,
  );
  const replaced = [
    ...paths.toSorted((a, b) => b.length - a.length),
    ...(hasItems ? [PLACEHOLDER.source.slice(1, -1)] : []),
  ];
  const pattern = new RegExp(`(${replaced.join('|')})`);
  const nameOf = (piece: string): string =>
    shareInputs.includes(piece) ? shareVariable(shareInputs.indexOf(piece)) : variableOf(piece);
  const piecesOf = (word: string, position: number): string[] => {
    if (replaced.length === 0) return [word];
    if (position === scriptAt) return [withVariables(word.split(pattern), nameOf)];
    return word.split(pattern).map((piece, at) => (at % 2 === 0 ? piece : nameOf(piece)));
  };
  return {
    words: typed.map((word, position) => ({ pieces: piecesOf(word, position) })),
    isShell,
    env: Array.from(env, ([name, value]) => `${name}=${value}`),
    directory,
    directories,
    stdin: hasStdin ? STDIN : '',
    stdout: capturesStdout ? STDOUT : '',
    isNumbered: hasItems && typed.some((word) => word.split(PLACEHOLDER).includes('{#}')),
    omitsUnchanged,
  };
}

/** Sets fields in the invocations of all modules. */
export function withInvocations(spec: RunSpec, fields: Partial<InvocationSpec>): RunSpec {
  const modules = spec.modules.map((module) => ({
    ...module,
    invocation: { ...module.invocation!, ...fields },
  }));
  return { ...spec, modules };
}

/** Returns the input that holds the node's path for one of `shareInputs`. */
export function shareVariable(position: number): string {
  return `EXEC_IN_${position + 1}`;
}

/** Returns the position of the script in a command such as `sh -c SCRIPT`, or -1. */
export function scriptPosition(words: readonly string[]): number {
  const shell = words.findIndex((word) => SHELLS.test(path.posix.basename(word)));
  const option = words.findIndex((word, at) => at > shell && /^-[a-z]*c[a-z]*$/.test(word));
  return shell === -1 || option === -1 ? -1 : option + (words[option + 1] === '--' ? 2 : 1);
}

/**
 * Replaces the placeholders of a shell script with variables, so that an item is never code. The
 * form `${X+"$X"}` is one word both inside and outside double quotes.
 */
function withVariables(pieces: readonly string[], nameOf: (piece: string) => string): string {
  const probe = '${{ x }}';
  const probed = pieces.map((piece, at) => (at % 2 === 0 ? piece.replaceAll('${{', '___') : probe));
  const causes = new Map(
    unexpandedExpressions(probed.join('')).map(({ start, cause }) => [start, cause]),
  );
  let end = 0;
  return pieces
    .map((piece, at) => {
      const cause = causes.get(end);
      end += probed[at]!.length;
      if (at % 2 === 0) return piece;
      const value = `\${${nameOf(piece)}+"$${nameOf(piece)}"}`;
      if (cause === undefined) return value;
      if (cause === 'single-quotes') return `'${value}'`;
      throw usageError(
        `The script has ${piece} in a place where the shell does not expand variables`,
        'Move it out of the quoted text, or use --literal to keep it as it is.',
      );
    })
    .join('');
}
