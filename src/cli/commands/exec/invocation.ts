/**
 * Describes the command of `skein exec` as the data that a node runs. The working directory holds the
 * command's files below `FILES`, and its standard streams beside them.
 */
import path from 'node:path';
import type { InvocationSpec } from '../../../core/cell/spec/types.ts';
import { usageError } from '../../../errors.ts';
import { unexpandedExpressions } from '../../../pipeline/expressions/shell-scan.ts';
import { interpreterPattern } from '../../../pipeline/shell/interpreters.ts';
import { PLACEHOLDER, variableOf } from './placeholders.ts';

export const FILES = 'files';
/**
 * The directory that mirrors `LocalFiles.root`. It has spare parents below `FILES`, so that a file
 * that the command writes to `../results` is noticed instead of lost.
 */
export const MIRROR = `${FILES}/_/_/_`;
export const STDIN = 'stdin';
export const STDOUT = 'stdout';

/** What a module runs: the only command, or one for each of its values or files. */
export type ModuleKind = 'command' | 'values' | 'files';

export interface Invocation {
  /** The program and its arguments as typed. */
  readonly words: readonly string[];
  readonly isShell: boolean;
  readonly env: ReadonlyMap<string, string>;
  /** The directory in which the command starts. */
  readonly directory: string;
  /** Further directories to create before the command starts. */
  readonly directories: readonly string[];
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
  { words, isShell, env, directory, directories, hasStdin, capturesStdout }: Invocation,
  hasItems: boolean,
  omitsUnchanged: boolean,
): InvocationSpec {
  const typed = isShell ? [words.join(' ')] : words;
  const scriptAt = isShell ? 0 : scriptPosition(words);
  const piecesOf = (word: string, position: number): string[] => {
    if (!hasItems) return [word];
    if (position === scriptAt) return [withVariables(word)];
    return word.split(PLACEHOLDER).map((piece, at) => (at % 2 === 0 ? piece : variableOf(piece)));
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

/** Returns the position of the script in a command such as `sh -c SCRIPT`, or -1. */
function scriptPosition(words: readonly string[]): number {
  const shell = words.findIndex((word) => SHELLS.test(path.posix.basename(word)));
  const option = words.findIndex((word, at) => at > shell && /^-[a-z]*c[a-z]*$/.test(word));
  return shell === -1 || option === -1 ? -1 : option + (words[option + 1] === '--' ? 2 : 1);
}

/**
 * Replaces the placeholders of a shell script with variables, so that an item is never code. The
 * form `${X+"$X"}` is one word both inside and outside double quotes.
 */
function withVariables(script: string): string {
  const pieces = script.split(PLACEHOLDER);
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
      const value = `\${${variableOf(piece)}+"$${variableOf(piece)}"}`;
      if (cause === undefined) return value;
      if (cause === 'single-quotes') return `'${value}'`;
      throw usageError(
        `The script has ${piece} in a place where the shell does not expand variables`,
        'Move it out of the quoted text, or use --literal to keep it as it is.',
      );
    })
    .join('');
}
