/** Runs a helper program, such as git or a fencing script, with limits on its time and output. */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import type { Socket } from 'node:net';
import type { Readable, Writable } from 'node:stream';

const STDOUT_LENGTH_MAX = 16 * 2 ** 20;
/** Only this much of the end of the standard error is kept. */
const STDERR_LENGTH_MAX = 2 ** 20;
/** How long output is still read after a program's failure or timeout. */
const LAST_OUTPUT_MS = 100;
/** How long a program has to exit once it has been signalled. */
const STOP_MS = 1000;

export interface Program {
  /** The program and its arguments, or with `shell`, one command for the system's shell. */
  readonly argv: readonly [string, ...string[]];
  readonly shell?: boolean;
  readonly windowsVerbatimArguments?: boolean;
  readonly cwd?: string;
  readonly env?: NodeJS.ProcessEnv;
  /** Infinity disables the timeout. */
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  /**
   * - `group`, the default: the program has its own process group and no terminal. The whole group
   *   is killed when the program is stopped, or when this process exits first.
   * - `foreground`: it shares this process's group and terminal, so it can prompt for a password
   *   and receives Ctrl-C. Only the program itself is stopped, with SIGTERM first.
   * - `background`: like `group`, but it may outlive this process, does not keep this process
   *   alive, and may leave other processes running.
   */
  readonly mode?: 'group' | 'foreground' | 'background';
  /** The encoding of input and output. The default is UTF-8. */
  readonly encoding?: 'utf8' | 'latin1';
  /** The standard input, or a function that writes and ends it. The default is empty. */
  readonly input?: string | ((stdin: Writable) => Promise<void>) | undefined;
  /** A file descriptor for the standard output, or a function that reads it to its end. */
  readonly output?: number | ((stdout: Readable) => Promise<void>) | undefined;
  /** Receives the output as it arrives. The result then contains none. */
  readonly onText?: (text: string, stream: 'stdout' | 'stderr') => void;
  /** The program is stopped if `stdout` in the result would have more characters than this. */
  readonly stdoutLengthMax?: number;
  /** Called as soon as the process exists. */
  readonly onSpawn?: (pid: number) => void;
}

type Ending =
  | { readonly end: 'exited'; readonly code: number }
  | { readonly end: 'killed'; readonly signal: string }
  | { readonly end: 'timeout' | 'aborted' | 'overflow' }
  /** `missing` means that the program or its interpreter does not exist. */
  | { readonly end: 'missing' | 'unstarted'; readonly error: NodeJS.ErrnoException };

export type ProgramResult = Ending & {
  /** Whether the program exited with code 0. */
  readonly ok: boolean;
  readonly stdout: string;
  readonly stderr: string;
};

/** The running programs in the mode `group`. Nothing enforces their timeouts once this process exits. */
const groups = new Set<ChildProcess>();
process.on('exit', () => groups.forEach(killGroup));

/**
 * Runs a program to its end.
 * @throws Only the error of an `input` or `output` function, and only if the program succeeded.
 */
export async function runProgram(program: Program): Promise<ProgramResult> {
  const { argv, input = '', output, encoding = 'utf8' } = program;
  const texts = { stdout: '', stderr: '' };
  if (program.signal?.aborted === true) return resultOf({ end: 'aborted' }, texts);
  let child: ChildProcess;
  try {
    child = spawn(argv[0], argv.slice(1), {
      cwd: program.cwd,
      env: program.env,
      shell: program.shell,
      stdio: ['pipe', typeof output === 'number' ? output : 'pipe', 'pipe'],
      // On Windows, a detached process would open a console window for each of its children.
      detached: program.mode !== 'foreground' && process.platform !== 'win32',
      windowsHide: true,
      windowsVerbatimArguments: program.windowsVerbatimArguments,
    });
    if (child.pid === undefined) await new Promise((_, reject) => child.on('error', reject));
  } catch (error) {
    return resultOf(startFailure(error as Error), texts);
  }
  program.onSpawn?.(child.pid!);
  const { ended, stop } = supervise(child, program);
  const collect: Program['onText'] = (text, stream) => {
    if (stream === 'stderr') texts.stderr = (texts.stderr + text).slice(-STDERR_LENGTH_MAX);
    else texts.stdout += text;
    if (texts.stdout.length > (program.stdoutLengthMax ?? STDOUT_LENGTH_MAX))
      stop({ end: 'overflow' });
  };
  const { onText = collect } = program;
  child.stderr!.setEncoding(encoding).on('data', (text: string) => onText(text, 'stderr'));
  if (output === undefined)
    child.stdout!.setEncoding(encoding).on('data', (text: string) => onText(text, 'stdout'));
  // A program need not read its input.
  const stdin = child.stdin!.on('error', () => undefined);
  if (typeof input === 'string') stdin.end(input, encoding);
  const flows = await Promise.allSettled([
    typeof input === 'function' ? input(stdin) : undefined,
    typeof output === 'function' ? output(child.stdout!) : undefined,
  ]);
  const result = resultOf(await ended, texts);
  for (const flow of flows) if (result.ok && flow.status === 'rejected') throw flow.reason;
  return result;
}

/** Waits for a program's end, and stops it at its timeout or when its signal aborts. */
function supervise(
  child: ChildProcess,
  { mode = 'group', timeoutMs, signal }: Program,
): { readonly ended: Promise<Ending>; readonly stop: (cause: Ending) => void } {
  const { promise, resolve } = Promise.withResolvers<Ending>();
  const timers: NodeJS.Timeout[] = [];
  const after = (ms: number, callback: () => void): void =>
    void timers.push(setTimeout(callback, ms).unref());
  let exit: Ending | undefined;
  let stoppedBy: Ending | undefined;
  const stop = (cause: Ending): void => {
    stoppedBy ??= cause;
    if (mode === 'foreground') child.kill();
    else killGroup(child);
    for (const stream of child.stdio) stream?.destroy();
    after(STOP_MS, () => {
      child.kill('SIGKILL');
      resolve(cause);
    });
  };
  const abort = (): void => stop({ end: 'aborted' });
  signal?.addEventListener('abort', abort);
  // The event loop may have been blocked past the timeout, so first read what has arrived by then.
  if (timeoutMs !== Infinity)
    after(timeoutMs, () => after(LAST_OUTPUT_MS, () => stop(exit ?? { end: 'timeout' })));
  // A program that runs as another user cannot be signalled.
  child.on('error', () => undefined);
  child.on('exit', (code, killedBy) => {
    const ending = (exit = stoppedBy ?? exitOf(code, killedBy));
    // The program's children could keep the output pipes open.
    if (mode === 'background') after(code === 0 ? 0 : LAST_OUTPUT_MS, () => resolve(ending));
    else if (code !== 0) after(LAST_OUTPUT_MS, () => stop(ending));
  });
  child.on('close', () => resolve(stoppedBy ?? exit!));
  if (mode === 'group') groups.add(child);
  if (mode === 'background')
    for (const handle of [child, child.stdout as Socket, child.stderr as Socket]) handle?.unref();
  const ended = promise.finally(() => {
    timers.forEach(clearTimeout);
    signal?.removeEventListener('abort', abort);
    groups.delete(child);
  });
  return { ended, stop };
}

function killGroup(child: ChildProcess): void {
  try {
    process.kill(-child.pid!, 'SIGKILL');
  } catch {
    // The group has just ended, or the system has no process groups.
    child.kill('SIGKILL');
  }
}

/** Runs a system utility that returns at once, for callers that cannot wait. Its output is Latin-1. */
export function runProgramSync(file: string, ...args: string[]): ProgramResult {
  const ran = spawnSync(file, args, { encoding: 'latin1', maxBuffer: Infinity });
  const ending = ran.error ? startFailure(ran.error) : exitOf(ran.status, ran.signal);
  return resultOf(ending, { stdout: ran.stdout ?? '', stderr: ran.stderr ?? '' });
}

function exitOf(code: number | null, signal: string | null): Ending {
  return code === null ? { end: 'killed', signal: signal! } : { end: 'exited', code };
}

function startFailure(error: NodeJS.ErrnoException): Ending {
  return { end: error.code === 'ENOENT' ? 'missing' : 'unstarted', error };
}

function resultOf(ending: Ending, texts: { stdout: string; stderr: string }): ProgramResult {
  return { ...ending, ...texts, ok: ending.end === 'exited' && ending.code === 0 };
}

/** Returns a failed program's own error text, or else describes how it ended. */
export function failureText(result: ProgramResult): string {
  if (result.stderr.trim() !== '') return result.stderr.trim();
  if ('error' in result) return result.error.message;
  if (result.end === 'exited') return `exit code ${result.code}`;
  if (result.end === 'killed') return `it ended with ${result.signal}`;
  return { timeout: 'it timed out', aborted: 'it was stopped', overflow: 'it printed too much' }[
    result.end
  ];
}

export function lastLine(text: string): string {
  return text.trim().split('\n').at(-1)!;
}
