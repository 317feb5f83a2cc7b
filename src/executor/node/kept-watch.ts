/**
 * Checks the directories of `--keep-failed` against their limits, for as long as there are any. The
 * supervisor deletes them, because a large deletion would delay the node's log writes.
 */
import { KEPT_DIRECTORIES_CHECK_MS } from '../shared/limits.ts';
import { KeptDirectories } from '../workdir/kept-directories.ts';

/** Directories that could not be deleted are tried again after this many checks, which is an hour. */
const CHECKS_PER_RETRY = 360;

export class KeptWatch {
  readonly #kept: KeptDirectories;
  readonly #prune: () => boolean;
  #timer: NodeJS.Timeout | undefined;
  /** The names that were due at the last request to delete, and the number of checks since. */
  #tried = { names: '', checks: 0 };
  #isStopped = false;

  /** @param prune Asks the supervisor to delete what is due. Returns false if it cannot start. */
  constructor(workDir: string, prune: () => boolean) {
    this.#kept = new KeptDirectories(workDir);
    this.#prune = prune;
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
    const names = (await this.#kept.check())?.join('/');
    if (!names) this.#tried = { names: '', checks: 0 };
    if (this.#isStopped || names === undefined) return;
    const isTried = names === this.#tried.names && ++this.#tried.checks < CHECKS_PER_RETRY;
    if (names !== '' && !isTried && this.#prune()) this.#tried = { names, checks: 0 };
    this.schedule();
  }
}
