/** Runs one step of `npm test` as a child process. */
import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { stepEnvironment } from './environment.ts';
import { parseResults, type Results } from './report.ts';
import { killDescendants, STEP_MS_MAX } from './time-limits.ts';

/** The tests start hundreds of Node.js processes. The compile cache saves each of them from compiling the same code. */
const env = {
  NODE_COMPILE_CACHE: path.resolve('node_modules/.cache/compile'),
  ...stepEnvironment(),
};

const EXCERPT_LINES = 30;
const TAIL_LENGTH = 1_000_000;

/** The leaders of the running steps that have their own session, which the terminal's signals do not reach. */
const sessions = new Set<number>();
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
  process.once(signal, () => {
    for (const pid of sessions) process.kill(-pid, signal);
    process.kill(process.pid, signal);
  });

export interface Step {
  readonly name: string;
  readonly command: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /**
   * Whether the step gets its own session. Linux divides the CPU among sessions, and the command tests that run at the same
   * time create hundreds of them.
   */
  readonly detached?: boolean;
  /** Whether the step should use only the CPU time that other steps leave. On Linux it then gets its own session. */
  readonly idle?: boolean;
}

export interface Outcome extends Results {
  readonly name: string;
  readonly failed: boolean;
  readonly seconds: number;
  /** The part of the output that explains the failure. Empty if the step passed. */
  readonly excerpt: string;
}

/** A step that has been started. Its output is buffered until `show` is called, so that parallel steps do not interleave. */
export class RunningStep {
  readonly #outcome: Promise<Outcome>;
  readonly #name: string;
  #buffered: Buffer[] | undefined = [];

  constructor({ name, command: [program = '', ...args], env: extraEnv, detached, idle }: Step) {
    const hasIdleSession = idle === true && process.platform === 'linux';
    this.#name = name;
    const startedAt = performance.now();
    const child = spawn(program, args, {
      env: { ...env, ...extraEnv },
      stdio: ['ignore', 'pipe', 'pipe'],
      detached: detached === true || hasIdleSession,
      shell: process.platform === 'win32',
    });
    const { pid } = child;
    if (pid !== undefined && (detached === true || hasIdleSession)) {
      if (hasIdleSession) lowerSessionPriority(pid);
      sessions.add(pid);
      child.once('exit', () => sessions.delete(pid));
    }
    let tail = '';
    const record = (chunk: Buffer): void => {
      this.#write(chunk);
      tail = (tail + chunk.toString()).slice(-TAIL_LENGTH);
    };
    let isTimedOut = false;
    const limit = setTimeout(() => {
      isTimedOut = true;
      record(
        Buffer.from(`\n${name} did not finish within ${STEP_MS_MAX / 1000} s and was stopped.\n`),
      );
      if (child.pid !== undefined) killDescendants(child.pid);
      child.kill('SIGKILL');
      // An orphaned process may still hold the pipes open.
      child.stdout.destroy();
      child.stderr.destroy();
    }, STEP_MS_MAX);
    child.stdout.on('data', record);
    child.stderr.on('data', (chunk: Buffer) => this.#write(chunk));
    this.#outcome = new Promise((resolve, reject) => {
      child.on('error', reject);
      child.on('close', (code) => {
        clearTimeout(limit);
        const failed = code !== 0 || isTimedOut;
        const output = stripVTControlCharacters(tail);
        resolve({
          name,
          failed,
          seconds: (performance.now() - startedAt) / 1000,
          excerpt: failed ? excerptOf(output) : '',
          ...parseResults(output),
        });
      });
    });
  }

  /** Prints the output so far, streams the rest, and resolves when the step has finished. */
  show(): Promise<Outcome> {
    process.stdout.write(`── ${this.#name}\n${Buffer.concat(this.#buffered ?? []).toString()}`);
    this.#buffered = undefined;
    return this.#outcome;
  }

  #write(chunk: Buffer): void {
    if (this.#buffered === undefined) process.stdout.write(chunk);
    else this.#buffered.push(chunk);
  }
}

/** A process's own priority counts only within its session. See "The autogroup feature" in sched(7). */
function lowerSessionPriority(pid: number): void {
  try {
    writeFileSync(`/proc/${pid}/autogroup`, '19');
  } catch (error) {
    // Unprivileged users get one change every 100 ms. A kernel that does not group by session has no such file.
    if ((error as NodeJS.ErrnoException).code === 'EAGAIN')
      setTimeout(() => lowerSessionPriority(pid), 150).unref();
  }
}

/** Returns the start of the failure list that node:test prints, or the last lines of any other program's output. */
function excerptOf(output: string): string {
  const start = output.lastIndexOf('failing tests:');
  const lines = output
    .slice(Math.max(0, start))
    .split('\n')
    .filter((line) => line.trim() !== '' && !/^\s+at .*node:/.test(line));
  return (start === -1 ? lines.slice(-EXCERPT_LINES) : lines.slice(1, EXCERPT_LINES)).join('\n');
}
