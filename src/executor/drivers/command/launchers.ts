/**
 * The supervisor's pool of launchers, the helper processes that start commands. If no launcher is
 * ready, the supervisor spawns the command itself instead of waiting. Launchers are added when
 * commands start in quick succession, and exit when idle.
 */
import { performance } from 'node:perf_hooks';
import { encodeRequest, launcherProgram, type LaunchRequest } from './launcher-program.ts';
import { Launcher, type CommandEnd } from './launcher.ts';
import { LAUNCHER_IDLE_MS, LAUNCHER_RETRY_MS } from '../../shared/limits.ts';
import type { StopSignals } from '../../process/stop-signals.ts';

export interface LaunchersInit {
  /** The path of Perl. If it is undefined, no launchers are used. */
  readonly perl: string | undefined;
  readonly countMax: number;
  readonly mark: string;
  readonly signals: Pick<StopSignals, 'receivedSince'>;
  /** Called if a launcher is killed while its command is running. */
  readonly onLost: () => void;
}

export class Launchers {
  readonly #init: LaunchersInit;
  readonly #program = launcherProgram();
  readonly #all = new Set<Launcher>();
  /**
   * The ready launchers. The most recent is used first, so that surplus ones stay idle and exit.
   */
  #ready: Launcher[] = [];
  /**
   * The launcher that is still starting. Launchers start one at a time; otherwise every command in
   * a burst would start a new launcher.
   */
  #newest: Launcher | undefined;
  /** The commands whose leftover processes must stay alive, by process ID. */
  readonly #kept = new Set<number>();
  #askedAt = -Infinity;
  #failedAt = -Infinity;

  constructor(init: LaunchersInit) {
    this.#init = init;
  }

  /** Starts a command and returns its process ID, or undefined if no launcher can take it now. */
  launch(request: LaunchRequest, onEnd: (end: CommandEnd) => void): number | undefined {
    const now = performance.now();
    const isBusy = now - this.#askedAt < LAUNCHER_IDLE_MS;
    this.#askedAt = now;
    // A stop signal such as SIGTERM may have killed a launcher's pre-forked child. Dismiss such
    // launchers, or their next command would appear to fail.
    for (const launcher of this.#ready)
      if (this.#init.signals.receivedSince(launcher.startedAt)) launcher.dismiss();
    if (this.#ready.length === 0) {
      if (isBusy) this.#add();
      return undefined;
    }
    const bytes = encodeRequest(request);
    return bytes === undefined ? undefined : this.#ready.pop()?.launch(bytes, onEnd);
  }

  /** Exempts the leftover processes of a command, such as a step, from `dismissHolding`. */
  keep(pid: number): void {
    this.#kept.add(pid);
  }

  /** Undoes `keep`. */
  release(pid: number): void {
    this.#kept.delete(pid);
  }

  /**
   * Dismisses the launchers that hold leftover processes of finished modules.
   * @param isRunning Whether the module whose command has this process ID is still running.
   * @returns The launchers' process groups, which the caller must kill with all descendants.
   */
  dismissHolding(isRunning: (pid: number) => boolean): number[] {
    const holding = [...this.#all].filter(
      ({ holdsFor }) => holdsFor !== undefined && !isRunning(holdsFor) && !this.#kept.has(holdsFor),
    );
    for (const launcher of holding) launcher.dismiss();
    return holding.map(({ pid }) => pid);
  }

  #add(): void {
    const { perl, countMax, mark } = this.#init;
    const program = this.#program;
    if (perl === undefined || program === undefined) return;
    if (this.#newest !== undefined || this.#all.size >= countMax) return;
    if (performance.now() - this.#failedAt < LAUNCHER_RETRY_MS) return;
    try {
      this.#newest = new Launcher({
        perl,
        program,
        mark,
        onReady: (launcher) => this.#onReady(launcher),
        onGone: (launcher, hadCommand) => this.#onGone(launcher, hadCommand),
      });
      this.#all.add(this.#newest);
    } catch {
      this.#failedAt = performance.now();
    }
  }

  #onReady(launcher: Launcher): void {
    if (launcher === this.#newest) this.#newest = undefined;
    this.#ready.push(launcher);
  }

  #onGone(launcher: Launcher, hadCommand: boolean): void {
    this.#all.delete(launcher);
    this.#ready = this.#ready.filter((each) => each !== launcher);
    if (launcher === this.#newest) {
      this.#newest = undefined;
      this.#failedAt = performance.now();
    }
    if (hadCommand) this.#init.onLost();
  }
}
