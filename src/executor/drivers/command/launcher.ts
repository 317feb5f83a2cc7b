/**
 * A launcher is a small process that starts commands on behalf of the supervisor, one at a time
 * (`launcher-program.ts`). It forks the next command's process in advance, so the supervisor has
 * the process ID, and can kill the process, before any user code runs.
 *
 *     forking ─▶ ready ─▶ running ─▶ forking            the command left no process behind
 *                            └─────▶ holding ─▶ ready   after its leftover processes have exited
 */
import { spawn } from 'node:child_process';
import { Socket } from 'node:net';
import { constants } from 'node:os';
import { performance } from 'node:perf_hooks';
import { getSystemErrorName } from 'node:util';
import { assert } from '../../../core/lib/assert.ts';
import type { Cgroup, PreparedCgroup, Readings } from '../../process/cgroups/cgroup.ts';
import type { Cgroups } from '../../process/cgroups/cgroups.ts';
import { removeGroup } from '../../process/cgroups/files.ts';
import { encodeRequest } from '../../process/start-program.ts';
import {
  CGROUP_PREFIX_VARIABLE,
  LAUNCHER_NAME,
  launchTexts,
  REUSABLE_PEAK_VARIABLE,
  type LaunchRequest,
} from './launcher-program.ts';
import { LAUNCHER_IDLE_MS } from '../../shared/limits.ts';
import { MARKER_VARIABLE } from '../../shared/messages.ts';

/** The bits of a `wait` status that hold the terminating signal, or 0 after a normal exit. */
const SIGNAL_BITS = 0x7f;

export interface CommandExit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

export interface CommandEnd extends CommandExit {
  /** Whether it is certain that no process started by the command is still alive. */
  readonly isAlone: boolean;
  /** The reason the shell could not be executed. If it is set, `code` and `signal` are null. */
  readonly error?: Error;
}

export interface LauncherInit {
  readonly perl: string;
  readonly program: string;
  /**
   * The launcher's SKEIN_EXECUTION value. It lets the launcher be found and killed together with
   * the supervisor's other processes.
   */
  readonly mark: string;
  /** If it is set, the launcher creates a cgroup for each command in advance. */
  readonly cgroups?: Cgroups | undefined;
  readonly onReady: (launcher: Launcher) => void;
  /**
   * Called once, when the launcher can no longer be used.
   * @param hadCommand Whether a command was running. If so, that command's exit will never be
   * reported.
   */
  readonly onGone: (launcher: Launcher, hadCommand: boolean) => void;
}

type State =
  | { readonly name: 'forking' | 'gone' }
  | { readonly name: 'ready'; readonly pid: number }
  | {
      readonly name: 'running';
      readonly pid: number;
      /** The execution's cgroup, if it has taken the prepared one. */
      readonly taker: Cgroup | undefined;
      readonly onEnd: (end: CommandEnd) => void;
      readonly error?: Error;
    }
  | { readonly name: 'holding'; readonly pid: number };

export class Launcher {
  /** The ID of the launcher's process and process group. Commands run in groups of their own. */
  readonly pid: number;
  /** The start time, from `performance.now`. */
  readonly startedAt = performance.now();
  readonly #init: LauncherInit;
  readonly #channel: Socket;
  readonly #idle: NodeJS.Timeout;
  readonly #cgroupPrefix: string | undefined;
  /** The cgroup in which the current child was created. */
  #prepared: PreparedCgroup | undefined;
  #state: State = { name: 'forking' };
  #unread = '';

  /** Throws if the process cannot be started. */
  constructor(init: LauncherInit) {
    this.#init = init;
    const reserved = init.cgroups?.reserve();
    this.#cgroupPrefix = reserved?.prefix;
    const child = spawn(init.perl, [], {
      argv0: LAUNCHER_NAME,
      cwd: '/',
      // Perl gets none of the user's environment, which could set options, libraries or a locale.
      env: {
        [MARKER_VARIABLE]: init.mark,
        [CGROUP_PREFIX_VARIABLE]: reserved?.prefix,
        [REUSABLE_PEAK_VARIABLE]: reserved?.reusablePeak.toString(),
        // Otherwise every child looks up the C functions that the launcher itself never calls.
        LD_BIND_NOW: '1',
      },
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
    // The launcher's pre-forked child keeps the socket open, so the launcher's exit must be watched
    // too. The exit is ignored while a command is running, because the command's status may still
    // be unread in the socket.
    child.on('exit', () => this.#state.name !== 'running' && this.dismiss());
    child.on('exit', () => reserved?.release());
    // This also bounds a command's wait for a launcher that hangs.
    this.#idle = setTimeout(
      () => (this.#state.name === 'ready' || this.isForking) && this.dismiss(),
      LAUNCHER_IDLE_MS,
    ).unref();
  }

  /** Whether the launcher is about to become ready. */
  get isForking(): boolean {
    return this.#state.name === 'forking';
  }

  /**
   * The process ID of a finished command whose leftover processes are still children of this
   * launcher.
   */
  get holdsFor(): number | undefined {
    return this.#state.name === 'holding' ? this.#state.pid : undefined;
  }

  /**
   * Moves from ready to running. Returns the command's process ID, which is also its session and
   * group ID, or undefined if the request contains a NUL byte. Throws like `Cgroup.enter`.
   */
  launch(request: LaunchRequest, onEnd: (end: CommandEnd) => void): number | undefined {
    const state = this.#state;
    assert(state.name === 'ready', `a launcher in state ${state.name} cannot start a command`);
    const texts = launchTexts(request);
    if (texts === undefined) return undefined;
    let joined: string | undefined;
    try {
      joined = request.cgroup?.enter(this.#prepared);
    } catch (error) {
      // The child is in a cgroup that now belongs to the failed execution.
      this.dismiss();
      throw error;
    }
    const taker = joined === '' ? request.cgroup : undefined;
    this.#state = { name: 'running', pid: state.pid, taker, onEnd };
    this.#channel.write(encodeRequest(texts, joined ?? ''));
    return state.pid;
  }

  /**
   * Retires the launcher by closing its socket. The pre-forked child exits immediately, and the
   * launcher exits when it has no children left.
   */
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
      const [word, number, ...words] = line.split(' ');
      const rest = words.join(' ');
      if (word === 'ready') this.#onReady(Number(number), rest);
      else if (word === 'failed') this.#onFailed(Number(number), rest);
      else this.#onEnded(Number(number), words[0] === '1', readingsOf(words.slice(1)));
    }
  }

  /** Handles the launcher's report that it has forked the process for the next command. */
  #onReady(pid: number, cgroupNumber: string): void {
    if (this.#state.name === 'gone') return;
    if (cgroupNumber === '0') this.#prepared = undefined;
    else this.#prepared ??= { directory: `${this.#cgroupPrefix}${cgroupNumber}` };
    this.#state = { name: 'ready', pid };
    this.#idle.refresh();
    this.#init.onReady(this);
  }

  /** @param step What the child could not do, or '' if it could not execute the shell. */
  #onFailed(errno: number, step: string): void {
    if (this.#state.name !== 'running') return;
    const code = getSystemErrorName(-errno);
    const what = step === '' ? 'the shell could not be started' : `could not ${step}`;
    const error = Object.assign(new Error(`${what} (${code})`), { code });
    this.#state = { ...this.#state, error };
  }

  /**
   * Handles the launcher's report that its child has exited.
   * @param status The status that `wait` returned.
   * @param readings They are set if the launcher keeps its cgroup for the next command.
   */
  #onEnded(status: number, isAlone: boolean, readings: Readings | undefined): void {
    const state = this.#state;
    // No command was running, so another process must have killed the idle pre-forked child.
    if (state.name !== 'running') return this.dismiss();
    this.#state = isAlone ? { name: 'forking' } : { name: 'holding', pid: state.pid };
    this.#idle.refresh();
    // A launcher stops forking once a child has died of a signal, so dismiss it. If the command
    // left processes behind, `DaemonSweeper` dismisses the launcher later.
    if (isAlone && (status & SIGNAL_BITS) !== 0) this.dismiss();
    this.#settleCgroup(state.taker, readings);
    const { error } = state;
    state.onEnd(
      error === undefined
        ? { ...exitOf(status), isAlone }
        : { code: null, signal: null, isAlone, error },
    );
  }

  #settleCgroup(taker: Cgroup | undefined, readings: Readings | undefined): void {
    const prepared = this.#prepared;
    if (prepared === undefined) return;
    this.#prepared = readings && { ...prepared, readings };
    if (readings === undefined && taker === undefined) void removeGroup(prepared.directory);
    // The next child may already be in a group that is being killed.
    if (readings !== undefined && taker?.giveBack(readings) === false) this.dismiss();
  }
}

function readingsOf([peak, cpuUs]: readonly string[]): Readings | undefined {
  return cpuUs === undefined ? undefined : { peak: Number(peak), cpuUs: Number(cpuUs) };
}

function exitOf(status: number): CommandExit {
  const number = status & SIGNAL_BITS;
  if (number === 0) return { code: status >> 8, signal: null };
  const signal = Object.entries(constants.signals).find(([, each]) => each === number)?.[0];
  // Real-time signals have no names, so report them as a shell does, as 128 plus the number.
  return signal === undefined
    ? { code: 128 + number, signal: null }
    : { code: null, signal: signal as NodeJS.Signals };
}
