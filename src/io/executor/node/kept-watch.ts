/**
 * Checks the directories of `--keep-failed` against their limits, for as long as there are any. The
 * supervisor deletes them, because a large deletion would delay the node's log writes.
 */
import { KEPT_DIRECTORIES_CHECK_MS } from '../shared/limits.ts';
import { KeptDirectories } from '../workdir/kept-directories.ts';

/** A directory that cannot be deleted is tried again at growing intervals, up to this one. */
const RETRY_MS_MAX = 3_600_000;

export class KeptWatch {
  readonly #kept: KeptDirectories;
  readonly #onDue: () => void;
  #timer: NodeJS.Timeout | undefined;
  #retryMs = KEPT_DIRECTORIES_CHECK_MS;
  #isStopped = false;

  constructor(workDir: string, onDue: () => void) {
    this.#kept = new KeptDirectories(workDir);
    this.#onDue = onDue;
  }

  /** Makes sure that a check follows soon. Call it whenever a directory may have been kept. */
  schedule(delayMs = KEPT_DIRECTORIES_CHECK_MS): void {
    if (this.#retryMs > KEPT_DIRECTORIES_CHECK_MS) {
      clearTimeout(this.#timer);
      this.#timer = undefined;
      this.#retryMs = KEPT_DIRECTORIES_CHECK_MS;
    }
    this.#checkAfter(delayMs);
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
  }

  async #check(): Promise<void> {
    this.#timer = undefined;
    const state = await this.#kept.check();
    if (this.#isStopped || state === 'empty') return;
    if (state !== 'due') return this.schedule();
    this.#onDue();
    if (this.#timer !== undefined) return;
    this.#checkAfter(this.#retryMs);
    this.#retryMs = Math.min(2 * this.#retryMs, RETRY_MS_MAX);
  }

  #checkAfter(delayMs: number): void {
    this.#timer ??= setTimeout(() => void this.#check(), delayMs).unref();
  }
}
