/**
 * Reports the results of quick calls together. Each report costs the cluster a log write, which is
 * far more than a quick call, and calls that are reported together get their successors together.
 *
 * A result waits only for calls that arrived within the last HOLD_MS, and for no longer than that.
 * The result of a single call or of a slow one is never delayed.
 */
import { performance } from 'node:perf_hooks';

export const HOLD_MS = 3;

export class ResultBatch {
  /** The arrival time of each recent call that has not ended, by job ID, oldest first. */
  readonly #arrivals = new Map<number, number>();
  readonly #now: () => number;
  #held: (() => void)[] = [];
  #timer: NodeJS.Timeout | undefined;

  constructor(now = (): number => performance.now()) {
    this.#now = now;
  }

  begin(id: number): void {
    this.#arrivals.set(id, this.#now());
  }

  /** Calls `report` now, or with the results of the other recent calls. */
  end(id: number, report: () => void): void {
    this.#forgetSlow();
    const isQuick = this.#arrivals.delete(id);
    this.#held.push(report);
    if (isQuick && this.#arrivals.size > 0)
      this.#timer ??= setTimeout(() => this.#flush(), HOLD_MS);
    else this.#flush();
  }

  #forgetSlow(): void {
    const recentSince = this.#now() - HOLD_MS;
    for (const [id, arrivedAt] of this.#arrivals) {
      if (arrivedAt > recentSince) return;
      this.#arrivals.delete(id);
    }
  }

  #flush(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    for (const report of this.#held.splice(0)) report();
  }
}
