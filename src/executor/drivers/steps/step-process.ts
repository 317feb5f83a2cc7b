/** The shell of one step, and the background processes that it leaves for later steps. */
import { performance } from 'node:perf_hooks';
import { setTimeout as delay } from 'node:timers/promises';
import { LINGER_MS, TIMER_MS_MAX } from '../../shared/limits.ts';
import { Tail } from '../../shared/tail.ts';
import type { CommandProcess, CommandTools } from '../command/command-process.ts';
import { startShell, type ShellInit } from '../command/enclosure.ts';

/** The interval at which a step that was sent SIGTERM is checked for remaining processes. */
const STOP_POLL_MS = 50;
/** The interval at which a finished step is checked for remaining background processes. */
const BACKGROUND_POLL_MS = 1_000;

export interface StepProcessInit extends Omit<ShellInit, 'onStartFailed' | 'onExit'> {
  readonly tools: CommandTools;
}

export class StepProcess {
  /** The end of this step's own output. */
  readonly tail = new Tail();
  /** Undefined if the shell could not be created. */
  readonly shell: CommandProcess | undefined;
  readonly #init: StepProcessInit;
  readonly #exited = Promise.withResolvers<void>();
  readonly #outputEnded = Promise.withResolvers<void>();
  #isGroupGone = false;
  #poll: NodeJS.Timeout | undefined;
  #stopped: Promise<void> | undefined;
  #killAt = Infinity;
  #hasTimedOut = false;

  /** Starts the shell. Throws file-system errors and the errors of `spawn`. */
  constructor(init: StepProcessInit) {
    this.#init = init;
    const { log } = init;
    this.shell = startShell({
      ...init,
      sharesMark: true,
      log: {
        append: (bytes) => {
          this.tail.append(bytes);
          return log.append(bytes);
        },
        whenDrained: (callback) => log.whenDrained(callback),
        mask: log.mask,
      },
      onStartFailed: this.#exited.reject,
      onExit: this.#exited.resolve,
      onOutputEnd: () => {
        this.#outputEnded.resolve();
        init.onOutputEnd();
      },
    });
    if (this.shell?.pid !== undefined) init.tools.launchers.keep(this.shell.pid);
  }

  get hasTimedOut(): boolean {
    return this.#hasTimedOut;
  }

  /**
   * The shell, as long as its process group may have members. The ID of an empty group can be given
   * to another module's process, so it must not be signalled any more.
   */
  get liveShell(): CommandProcess | undefined {
    return this.#isGroupGone ? undefined : this.shell;
  }

  /**
   * Waits until the shell has exited and its output has been read. Background processes may keep
   * writing afterwards. Rejects if the shell could not be started.
   * @param timeoutMs The step's time limit, or 0 for none.
   */
  async wait(timeoutMs: number, graceMs: number, isLogFull: () => boolean): Promise<void> {
    const onTimeout = (): void => {
      this.#hasTimedOut = true;
      this.stop(graceMs);
    };
    const timer =
      timeoutMs === 0 ? undefined : setTimeout(onTimeout, Math.min(timeoutMs, TIMER_MS_MAX));
    await this.#exited.promise.finally(() => clearTimeout(timer));
    await this.#stopped;
    const shell = this.shell!;
    if (shell.exit.error !== undefined) throw shell.exit.error;
    this.#isGroupGone ||= shell.exit.isAlone;
    if (!this.#isGroupGone) this.#watchGroup(shell);
    while (!shell.outputEnded) {
      await Promise.race([this.#outputEnded.promise, delay(LINGER_MS)]);
      if (!isLogFull()) break;
    }
  }

  /** Sends SIGTERM to this step's processes, and SIGKILL to those that remain after `graceMs`. */
  stop(graceMs: number): void {
    const { shell } = this;
    if (shell?.running !== true && this.#stopped === undefined) return;
    // Windows has no SIGTERM, so a grace period would only delay the kill.
    const waitMs = process.platform === 'win32' ? 0 : graceMs;
    this.#killAt = Math.min(this.#killAt, performance.now() + waitMs);
    this.#stopped ??= this.#stop(shell!);
  }

  async #stop(shell: CommandProcess): Promise<void> {
    if (process.platform !== 'win32') shell.terminate();
    while ((shell.running || shell.groupLives) && performance.now() < this.#killAt)
      await delay(STOP_POLL_MS);
    await shell.killTree();
    this.#isGroupGone = true;
  }

  /** Sends SIGTERM to the step's background processes. */
  terminateBackground(): void {
    // Keep the shell's record of its descendants, by which they are found if they must be killed.
    clearInterval(this.#poll);
    this.liveShell?.terminate();
  }

  close(): void {
    clearInterval(this.#poll);
    if (this.shell === undefined) return;
    this.shell.close();
    if (this.shell.pid !== undefined) this.#init.tools.launchers.release(this.shell.pid);
  }

  #watchGroup(shell: CommandProcess): void {
    this.#poll = setInterval(() => {
      this.#isGroupGone ||= !shell.groupLives;
      if (this.#isGroupGone) clearInterval(this.#poll);
    }, BACKGROUND_POLL_MS).unref();
  }
}
