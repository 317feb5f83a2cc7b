/**
 * Checks the directories of `--keep-failed` against their limits, for as long as there are any. The
 * supervisor deletes them, because a large deletion would delay the node's log writes.
 */
import { KEPT_DIRECTORIES_CHECK_MS } from '../shared/limits.ts';
import { KeptDirectories } from '../workdir/kept-directories.ts';

export class KeptWatch {
  readonly #kept: KeptDirectories;
  readonly #onDue: () => void;
  #timer: NodeJS.Timeout | undefined;
  #isStopped = false;

  constructor(workDir: string, onDue: () => void) {
    this.#kept = new KeptDirectories(workDir);
    this.#onDue = onDue;
  }

  /** Schedules a check, unless one is scheduled. Call it whenever a directory may have been kept. */
  schedule(delayMs = KEPT_DIRECTORIES_CHECK_MS): void {
    this.#timer ??= setTimeout(() => void this.#check(), delayMs).unref();
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
  }

  async #check(): Promise<void> {
    this.#timer = undefined;
    const state = await this.#kept.check();
    if (this.#isStopped || state === 'empty') return;
    if (state === 'due') this.#onDue();
    this.schedule();
  }
}
