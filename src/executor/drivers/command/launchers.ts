/**
 * The supervisor's pool of launchers, the helper processes that start commands. A command waits for
 * a launcher to start, because Node.js reports its own child's death by a real-time signal as exit
 * code 0. It never waits for another command to end. Launchers exit when idle.
 */
import { performance } from 'node:perf_hooks';
import { launcherProgram, type LaunchRequest } from './launcher-program.ts';
import { Launcher, type CommandEnd } from './launcher.ts';
import { LAUNCHER_RETRY_MS } from '../../shared/limits.ts';
import type { Cgroups } from '../../process/cgroups/cgroups.ts';
import type { StopSignals } from '../../process/stop-signals.ts';

export interface LaunchersInit {
  /** The path of Perl. If it is undefined, no launchers are used. */
  readonly perl: string | undefined;
  readonly countMax: number;
  readonly mark: string;
  readonly cgroups?: Cgroups | undefined;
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
  /** The launchers that have never been ready. */
  readonly #starting = new Set<Launcher>();
  /** Wakes the waiting commands, oldest first. At least as many launchers are forking. */
  readonly #waiting: (() => void)[] = [];
  /** The commands whose leftover processes must stay alive, by process ID. */
  readonly #kept = new Set<number>();
  #failedAt = -Infinity;

  constructor(init: LaunchersInit) {
    this.#init = init;
  }

  /**
   * Starts a launcher for one more command, if necessary. Returns undefined if the command should
   * start in this tick, because a launcher is ready or none can be had. Otherwise, await the result
   * and call this again. Nothing is reserved, so a cancelled command has nothing to undo.
   */
  prepare(): Promise<void> | undefined {
    // A stop signal such as SIGTERM may have killed a launcher's pre-forked child. Dismiss such
    // launchers, or their next command would appear to fail.
    for (const launcher of this.#ready)
      if (this.#init.signals.receivedSince(launcher.startedAt)) launcher.dismiss();
    if (this.#ready.length > 0) return undefined;
    const forking = [...this.#all].filter(({ isForking }) => isForking).length;
    if (forking <= this.#waiting.length && !this.#add()) return undefined;
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  /** Starts a command and returns its process ID, or undefined if no launcher can take it now. */
  launch(request: LaunchRequest, onEnd: (end: CommandEnd) => void): number | undefined {
    const pid = this.#ready.at(-1)?.launch(request, onEnd);
    if (pid !== undefined) this.#ready.pop();
    return pid;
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

  /** Starts a launcher, and returns whether that was possible. */
  #add(): boolean {
    const { perl, countMax, mark, cgroups } = this.#init;
    const program = this.#program;
    if (perl === undefined || program === undefined || this.#all.size >= countMax) return false;
    if (performance.now() - this.#failedAt < LAUNCHER_RETRY_MS) return false;
    try {
      const added = new Launcher({
        perl,
        program,
        mark,
        cgroups,
        onReady: (launcher) => this.#onReady(launcher),
        onGone: (launcher, hadCommand) => this.#onGone(launcher, hadCommand),
      });
      this.#all.add(added);
      this.#starting.add(added);
      return true;
    } catch {
      this.#failedAt = performance.now();
      return false;
    }
  }

  #onReady(launcher: Launcher): void {
    this.#starting.delete(launcher);
    this.#ready.push(launcher);
    this.#waiting.shift()?.();
  }

  #onGone(launcher: Launcher, hadCommand: boolean): void {
    this.#all.delete(launcher);
    this.#ready = this.#ready.filter((each) => each !== launcher);
    if (this.#starting.delete(launcher)) this.#failedAt = performance.now();
    // The last command in line may have counted on this launcher.
    this.#waiting.pop()?.();
    if (hadCommand) this.#init.onLost();
  }
}
