/**
 * Removes finished runs from the replicated state when they are too old or too numerous, so that
 * the state stays small.
 */
import { retirable } from '../../core/cell/rules/retention.ts';
import type { RunRecord } from '../../core/cell/state/state.ts';
import type { Replica } from '../member/replica.ts';

const RETIRE_EVERY_MS = 1000;
const RETIRED_PER_ENTRY = 1000;

export class Retirement {
  readonly #replica: Replica;
  readonly #pendingBytes: () => number;
  readonly #mayRetire: (run: RunRecord) => boolean;
  #retireAt = 0;

  /**
   * @param pendingBytes Returns the bytes of finished runs that are about to move to blobs.
   * @param mayRetire Whether the history can do without a run that is due.
   */
  constructor(
    replica: Replica,
    pendingBytes: () => number = () => 0,
    mayRetire: (run: RunRecord) => boolean = () => true,
  ) {
    this.#mayRetire = mayRetire;
    this.#pendingBytes = pendingBytes;
    this.#replica = replica;
  }

  /**
   * Proposes the removal of runs that are due.
   * @param now The monotonic time in milliseconds.
   */
  tick(now: number): void {
    if (now < this.#retireAt) return;
    this.#retireAt = now + RETIRE_EVERY_MS;
    const { state, ages } = this.#replica;
    const due = retirable(state, (finishedAt) => ages.of(finishedAt), this.#pendingBytes()).filter(
      (run) => this.#mayRetire(state.runs.get(run)!),
    );
    if (due.length === 0) return;
    const runs = due.slice(0, RETIRED_PER_ENTRY);
    this.#retireAt = Infinity;
    this.#replica.propose({ type: 'retire', now: this.#replica.stamp(), runs }, (answer) => {
      // The rest follows at the next tick, or runs could finish faster than they are removed.
      const hasMore = answer !== undefined && due.length > runs.length;
      this.#retireAt = hasMore ? 0 : now + RETIRE_EVERY_MS;
    });
  }
}
