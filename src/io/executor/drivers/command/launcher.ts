/**
 * A small process that starts commands in the supervisor's place, one at a time (`launcher-program.ts`). The process of the
 * next command is forked ahead and waits, so its id is known, and it can be killed, before it is told what to execute.
 *
 *     forking ─▶ ready ─▶ running ─▶ forking         the command left no process
 *                            └─────▶ holding ─▶ ready    when all that it left is gone
 */
import { spawn } from 'node:child_process';
import { Socket } from 'node:net';
import { constants } from 'node:os';
import { performance } from 'node:perf_hooks';
import { getSystemErrorName } from 'node:util';
import { assert } from '../../../../core/lib/assert.ts';
import { LAUNCHER_NAME } from './launcher-program.ts';
import { LAUNCHER_IDLE_MS } from '../../shared/limits.ts';
import { MARKER_VARIABLE } from '../../shared/messages.ts';

/** Of what `wait` gives: the signal that ended a process, or 0. */
const SIGNAL_BITS = 0x7f;

export interface CommandExit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

export interface CommandEnd extends CommandExit {
  /** It is certain that nothing which the command started is alive. */
  readonly isAlone: boolean;
  /** Why the shell could not be executed; code and signal are null then. */
  readonly error?: Error;
}

export interface LauncherInit {
  readonly perl: string;
  readonly program: string;
  /** By which it is killed with all else of its supervisor. */
  readonly mark: string;
  readonly onReady: (launcher: Launcher) => void;
  /** Called once. @param hadCommand nobody will tell how that one ends. */
  readonly onGone: (launcher: Launcher, hadCommand: boolean) => void;
}

type State =
  | { readonly name: 'forking' | 'gone' }
  | { readonly name: 'ready'; readonly pid: number }
  | {
      readonly name: 'running';
      readonly pid: number;
      readonly onEnd: (end: CommandEnd) => void;
      readonly error?: Error;
    }
  | { readonly name: 'holding'; readonly pid: number };

export class Launcher {
  /** Also of its group, which no command is in. */
  readonly pid: number;
  /** Of `performance.now`. */
  readonly startedAt = performance.now();
  readonly #init: LauncherInit;
  readonly #channel: Socket;
  readonly #idle: NodeJS.Timeout;
  #state: State = { name: 'forking' };
  #unread = '';

  /** Throws when there is no process. */
  constructor(init: LauncherInit) {
    this.#init = init;
    const child = spawn(init.perl, [], {
      argv0: LAUNCHER_NAME,
      cwd: '/',
      // Nothing of the user's reaches Perl: no options, no libraries, no locale.
      env: { [MARKER_VARIABLE]: init.mark },
      stdio: ['pipe', 'ignore', 'ignore', 'pipe'],
      detached: true,
    });
    child.on('error', () => {});
    const channel = (child.stdio as readonly unknown[] | undefined)?.[3];
    if (child.pid === undefined || !(channel instanceof Socket))
      throw new Error('a launcher could not be started');
    this.pid = child.pid;
    this.#channel = channel;
    child.stdin?.on('error', () => {}).end(init.program);
    channel.on('data', (bytes: Buffer) => this.#onText(bytes.toString('latin1')));
    channel.on('error', () => channel.destroy());
    channel.on('close', () => this.dismiss());
    // A child that waits keeps the socket open. Of a command that runs the end may still be unread.
    child.on('exit', () => this.#state.name !== 'running' && this.dismiss());
    this.#idle = setTimeout(
      () => this.#state.name === 'ready' && this.dismiss(),
      LAUNCHER_IDLE_MS,
    ).unref();
  }

  /** Process id of a command that has ended, as long as processes that it left are children of this one. */
  get holdsFor(): number | undefined {
    return this.#state.name === 'holding' ? this.#state.pid : undefined;
  }

  /** ready → running. @returns the process id of the command, which leads a session and a group. */
  launch(request: Uint8Array, onEnd: (end: CommandEnd) => void): number {
    const state = this.#state;
    assert(state.name === 'ready', `a launcher that is ${state.name} cannot start a command`);
    this.#state = { name: 'running', pid: state.pid, onEnd };
    this.#channel.write(request);
    return state.pid;
  }

  /** It ends when it has no children any more; the one that waits ends at once. */
  dismiss(): void {
    const { name } = this.#state;
    if (name === 'gone') return;
    this.#state = { name: 'gone' };
    clearTimeout(this.#idle);
    this.#channel.destroy();
    this.#init.onGone(this, name === 'running');
  }

  #onText(text: string): void {
    const lines = (this.#unread + text).split('\n');
    this.#unread = lines.pop() ?? '';
    for (const line of lines) {
      const [word, number, alone] = line.split(' ');
      if (word === 'ready') this.#onReady(Number(number));
      else if (word === 'failed') this.#onFailed(Number(number));
      else this.#onEnded(Number(number), alone === '1');
    }
  }

  /** forking, holding → ready. */
  #onReady(pid: number): void {
    if (this.#state.name === 'gone') return;
    this.#state = { name: 'ready', pid };
    this.#idle.refresh();
    this.#init.onReady(this);
  }

  #onFailed(errno: number): void {
    if (this.#state.name !== 'running') return;
    const code = getSystemErrorName(-errno);
    const error = Object.assign(new Error(`the shell could not be started (${code})`), { code });
    this.#state = { ...this.#state, error };
  }

  /** running → forking, holding. @param status as `wait` gives it. */
  #onEnded(status: number, isAlone: boolean): void {
    const state = this.#state;
    // Somebody has killed the child that waited.
    if (state.name !== 'running') return this.dismiss();
    this.#state = isAlone ? { name: 'forking' } : { name: 'holding', pid: state.pid };
    // After a signal it forks no more. One that holds processes is given up with them.
    if (isAlone && (status & SIGNAL_BITS) !== 0) this.dismiss();
    const { error } = state;
    state.onEnd(
      error === undefined
        ? { ...exitOf(status), isAlone }
        : { code: null, signal: null, isAlone, error },
    );
  }
}

function exitOf(status: number): CommandExit {
  const number = status & SIGNAL_BITS;
  if (number === 0) return { code: status >> 8, signal: null };
  const signal = Object.entries(constants.signals).find(([, each]) => each === number)?.[0];
  // Real-time signals have no names: they are told as a shell tells them.
  return signal === undefined
    ? { code: 128 + number, signal: null }
    : { code: null, signal: signal as NodeJS.Signals };
}
