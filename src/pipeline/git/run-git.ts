/** Finds git checkouts and runs the user's git in them, without changing them. */
import { execFile, spawn } from 'node:child_process';
import { closeSync, existsSync, openSync, realpathSync, statSync } from 'node:fs';
import path from 'node:path';
import { repositoryVariables } from '../../core/lib/git-variables.ts';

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

export interface GitOptions {
  readonly input?: string;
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
export function runGit(
  directory: string,
  args: readonly string[],
  { input = '', env = {}, encoding = 'utf8', signal }: GitOptions = {},
): Promise<string> {
  const options = {
    env: { ...gitEnvironment(), ...env },
    encoding,
    signal,
    maxBuffer: OUTPUT_BYTES_MAX,
    timeout: GIT_MS_MAX,
    windowsHide: true,
  };
  return new Promise((resolve, reject) => {
    const child = execFile('git', ['-C', directory, ...args], options, (error, stdout, stderr) => {
      if (error === null) return resolve(stdout);
      if (error.code === 'ENOENT') return reject(new GitFailure('git is not installed', true));
      reject(failureIn(directory, stderr.trim() || error.message));
    });
    // git may exit without reading its input. The exit code reports any failure.
    child.stdin?.on('error', () => undefined).end(input, encoding);
  });
}

/**
 * Runs git in a directory and writes its output, which may have any size, to a file.
 * @throws GitFailure
 */
export function runGitToFile(
  directory: string,
  args: readonly string[],
  input: string,
  file: string,
): Promise<void> {
  const output = openSync(file, 'w');
  return new Promise<void>((resolve, reject) => {
    const child = spawn('git', ['-C', directory, ...args], {
      env: gitEnvironment(),
      stdio: ['pipe', output, 'pipe'],
      timeout: GIT_MS_MAX,
      windowsHide: true,
    });
    let stderr = '';
    child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      if (stderr.length < MESSAGE_LENGTH_MAX) stderr += text;
    });
    child.on('error', (error) => reject(failureIn(directory, error.message)));
    child.on('close', (code, signal) => {
      if (code === 0) resolve();
      else reject(failureIn(directory, stderr.trim() || `it ended with ${signal ?? code}`));
    });
    child.stdin?.on('error', () => undefined).end(input);
  }).finally(() => closeSync(output));
}

function gitEnvironment(): NodeJS.ProcessEnv {
  const inherited = Object.entries(process.env).filter(
    ([name]) => !repositoryVariables.has(name) && !/^GIT_\w+_PATHSPECS$/.test(name),
  );
  return { ...Object.fromEntries(inherited), GIT_OPTIONAL_LOCKS: '0' };
}

function failureIn(directory: string, message: string): GitFailure {
  const said = message.replaceAll(/\s+/g, ' ').slice(0, MESSAGE_LENGTH_MAX);
  return new GitFailure(`git failed in ${directory}: ${said}`);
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
  try {
    return realpathSync(file);
  } catch {
    return undefined;
  }
}

/** Whether `place` is `directory` or lies below it. Both are absolute paths. */
export function isWithin(place: string, directory: string): boolean {
  const relative = path.relative(directory, place);
  return relative.split(path.sep)[0] !== '..' && !path.isAbsolute(relative);
}
