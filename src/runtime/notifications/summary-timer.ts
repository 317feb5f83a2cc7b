/** Proposes `closeBursts` when the hour of a burst is over, while this node leads. */
import { dueSummaries } from '../../core/cell/notifications/summaries.ts';
import type { NodeContext } from '../context.ts';
import type { Replica } from '../member/replica.ts';

const CHECK_EVERY_MS = 10_000;

export class SummaryTimer {
  readonly #context: NodeContext;
  readonly #replica: Replica;
  #dueAt = 0;

  constructor(context: NodeContext, replica: Replica) {
    this.#context = context;
    this.#replica = replica;
  }

  tick(): void {
    const { state } = this.#replica;
    if (state.tables.burstSummaries.rows.size === 0 || state.closedFor !== '') return;
    const now = this.#context.now();
    if (now < this.#dueAt || !this.#replica.mayPlan()) return;
    this.#dueAt = now + CHECK_EVERY_MS;
    if (dueSummaries(state, this.#replica.logNow).length > 0)
      this.#replica.propose({ type: 'closeBursts', now: this.#replica.stamp() });
  }
}
