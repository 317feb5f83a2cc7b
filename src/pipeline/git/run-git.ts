/** Finds git checkouts and runs the user's git in them, without changing them. */
import { existsSync, realpathSync, statSync } from 'node:fs';
import { devNull } from 'node:os';
import path from 'node:path';
import { repositoryVariables } from '../../core/lib/git-variables.ts';
import { tryOr } from '../../errors.ts';
import { failureText, runProgram } from '../../process/run-program.ts';
import { allowedPath, currentBoundary } from '../disk.ts';

/** git is stopped if it prints more than this, or runs for longer. */
const OUTPUT_BYTES_MAX = 256 * 2 ** 20;
const GIT_MS_MAX = 10 * 60_000;
/** An error message quotes at most this many characters of git's own. */
const MESSAGE_LENGTH_MAX = 400;

export class GitFailure extends Error {
  /** Whether git is not installed. */
  readonly isMissing: boolean;

  constructor(message: string, isMissing = false) {
    super(message);
    this.isMissing = isMissing;
  }
}

/** The server has answered, and demands credentials or rejects those that were sent. */
export class LoginFailure extends GitFailure {}

/** The server has answered with a redirect, which git does not follow with credentials. */
export class RedirectFailure extends GitFailure {}

/** The server sends only objects that a ref points to, and another one was requested. */
export class UnadvertisedFailure extends GitFailure {}

export interface GitOptions {
  /** Receives all that git wrote to stderr, of which an error message has only the start. */
  readonly onStderr?: (text: string) => void;
  readonly input?: string;
  /** A file descriptor that receives the output, which may then have any size. */
  readonly output?: number;
  /** Changes to the environment. Undefined removes a variable. */
  readonly env?: Readonly<Record<string, string | undefined>>;
  readonly signal?: AbortSignal | undefined;
  /**
   * The encoding of input and output. `latin1` preserves the bytes of any name.
   * @default 'utf8'
   */
  readonly encoding?: 'utf8' | 'latin1';
}

/**
 * Runs git in a directory and returns its output.
 * @throws GitFailure
 */
export async function runGit(
  directory: string,
  args: readonly string[],
  { onStderr, ...options }: GitOptions = {},
): Promise<string> {
  const result = await runProgram({
    ...options,
    argv: ['git', '-C', directory, ...args],
    env: { ...gitEnvironment(), ...pinnedRepository(directory), ...options.env },
    // ssh may prompt for a passphrase, and Ctrl-C must end a long fetch.
    mode: 'foreground',
    stdoutLengthMax: OUTPUT_BYTES_MAX,
    timeoutMs: GIT_MS_MAX,
  });
  onStderr?.(result.stderr);
  if (result.ok) return result.stdout;
  if (result.end === 'missing') throw new GitFailure('git is not installed', true);
  const reason = failureText(result).replaceAll(/\s+/g, ' ').slice(0, MESSAGE_LENGTH_MAX);
  throw new GitFailure(`git failed in ${directory}: ${reason}`);
}

function gitEnvironment(): NodeJS.ProcessEnv {
  const inherited = Object.entries(process.env).filter(
    ([name]) => !repositoryVariables.has(name) && !/^GIT_\w+_PATHSPECS$/.test(name),
  );
  return { ...Object.fromEntries(inherited), GIT_OPTIONAL_LOCKS: '0' };
}

/**
 * A commit can contain a directory that looks like a bare repository, with settings that run
 * programs. While a commit is compiled, git is therefore not left to find the repository itself.
 */
function pinnedRepository(directory: string): NodeJS.ProcessEnv {
  if (currentBoundary() === undefined) return {};
  const top = checkoutOf(allowedPath(directory, 'metadata'))!;
  return {
    GIT_DIR: path.join(top, '.git'),
    GIT_WORK_TREE: top,
    GIT_CONFIG_GLOBAL: devNull,
    GIT_CONFIG_NOSYSTEM: '1',
  };
}

/** Splits git's output into its records, each of which ends with `end`. */
export function recordsOf(output: string, end: '\0' | '\n'): string[] {
  return output.split(end).slice(0, -1);
}

/** Whether a directory is the top of a checkout, a linked worktree or a submodule. */
export function isCheckout(directory: string): boolean {
  const entry = path.join(directory, '.git');
  return existsSync(path.join(entry, 'HEAD')) || (existsSync(entry) && statSync(entry).isFile());
}

/**
 * Returns the top of the checkout that contains a directory. Like git, it does not look at or above
 * GIT_CEILING_DIRECTORIES.
 */
export function checkoutOf(directory: string): string | undefined {
  const ceilings = (process.env['GIT_CEILING_DIRECTORIES'] ?? '')
    .split(path.delimiter)
    .filter((each) => path.isAbsolute(each))
    .map(realOf);
  for (let at = realOf(directory) ?? directory; ; at = path.dirname(at)) {
    if (isCheckout(at)) return at;
    if (path.dirname(at) === at || ceilings.includes(path.dirname(at))) return undefined;
  }
}

/** Resolves symlinks. Returns undefined for a missing file or a broken link. */
export function realOf(file: string): string | undefined {
  return tryOr(() => realpathSync(file), undefined);
}

/** Whether `place` is `directory` or lies below it. Both are absolute paths. */
export function isWithin(place: string, directory: string): boolean {
  const relative = path.relative(directory, place);
  return relative.split(path.sep)[0] !== '..' && !path.isAbsolute(relative);
}
