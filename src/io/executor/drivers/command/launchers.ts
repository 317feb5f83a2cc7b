/**
 * The launchers of a supervisor. Nobody waits for one: a command that finds none ready is started by the supervisor itself.
 * They come when commands follow each other closely, and go when there is nothing to do.
 */
import { performance } from 'node:perf_hooks';
import { encodeRequest, launcherProgram, type LaunchRequest } from './launcher-program.ts';
import { Launcher, type CommandEnd } from './launcher.ts';
import { LAUNCHER_IDLE_MS, LAUNCHER_RETRY_MS } from '../../shared/limits.ts';
import type { StopSignals } from '../../process/stop-signals.ts';

export interface LaunchersInit {
  /** undefined = there is none, and so there are no launchers. */
  readonly perl: string | undefined;
  readonly countMax: number;
  readonly mark: string;
  readonly signals: Pick<StopSignals, 'heardSince'>;
  /** One was killed while its command ran. */
  readonly onLost: () => void;
}

export class Launchers {
  readonly #init: LaunchersInit;
  readonly #program = launcherProgram();
  readonly #all = new Set<Launcher>();
  /** The last is taken first, so that those which are not needed stay idle and go. */
  #ready: Launcher[] = [];
  /** Has not been ready yet. One at a time, or a burst of commands would start as many launchers. */
  #newest: Launcher | undefined;
  #askedAt = -Infinity;
  #failedAt = -Infinity;

  constructor(init: LaunchersInit) {
    this.#init = init;
  }

  /** @returns the process id of the command; undefined when no launcher can take it now. */
  launch(request: LaunchRequest, onEnd: (end: CommandEnd) => void): number | undefined {
    const now = performance.now();
    const isBusy = now - this.#askedAt < LAUNCHER_IDLE_MS;
    this.#askedAt = now;
    // The child that waits may have died of that signal, and the command would be blamed.
    for (const launcher of this.#ready)
      if (this.#init.signals.heardSince(launcher.startedAt)) launcher.dismiss();
    if (this.#ready.length === 0) {
      if (isBusy) this.#add();
      return undefined;
    }
    const bytes = encodeRequest(request);
    return bytes === undefined ? undefined : this.#ready.pop()?.launch(bytes, onEnd);
  }

  /**
   * Gives up those whose children are what ended modules have left.
   * @param isRunning whether the module of the command with this process id has not ended yet.
   * @returns their groups, to be killed with all descendants.
   */
  giveUpHolding(isRunning: (pid: number) => boolean): number[] {
    const holding = [...this.#all].filter(
      ({ holdsFor }) => holdsFor !== undefined && !isRunning(holdsFor),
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
