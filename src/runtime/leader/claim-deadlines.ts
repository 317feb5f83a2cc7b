/**
 * The leader's back-up for timeouts. The worker enforces them; when it does not, because it hangs
 * or is gone while its session lives, the leader releases the claim some time later. Time is
 * counted by the leader's monotonic clock from when it first knew of the claim, since the log's
 * time may have leapt since the module began. Claims are in a heap, so that those that are not due
 * cost nothing.
 */
import { Heap } from '../../core/lib/heap.ts';
import type { Fence, RunNumber } from '../../core/lib/ids.ts';
import { liveFences, specOf } from '../../core/cell/state/accessors.ts';
import { graceMsOf } from '../../core/cell/spec/policy.ts';
import { moduleAt, type CellState } from '../../core/cell/state/state.ts';
import type { RunningClaim } from '../../core/cell/spec/types.ts';

/** Added to the module's own timeout and the grace after it: the way of the result. */
const MARGIN_MS = 10_000;

interface Deadline extends RunningClaim {
  /** Monotonic ms, as everywhere here. */
  readonly at: number;
}

export class ClaimDeadlines {
  #heap = new Heap<Deadline>((a, b) => a.at < b.at);

  /** A new leader gives each claim its whole time once more. */
  rebuild(state: CellState, now: number): void {
    this.#heap = new Heap<Deadline>((a, b) => a.at < b.at);
    for (const session of state.sessions.values()) {
      for (const [fence, module] of session.claims)
        this.claimed(state, module.run.number, module.index, fence, now);
    }
  }

  claimed(state: CellState, run: RunNumber, module: number, fence: Fence, now: number): void {
    const record = moduleAt(state, run, module);
    if (record === undefined) return;
    const spec = specOf(record);
    const endMs = spec.timeoutMs + graceMsOf(spec) + MARGIN_MS;
    if (spec.timeoutMs > 0) this.#heap.push({ run, module, fence, at: now + endMs });
  }

  /**
   * Takes out the claims that are still live and should have ended. Each is returned once.
   * @param spared tells claims that have ended well and are about to be recorded: they are looked
   * at again later.
   */
  due(
    state: CellState,
    now: number,
    spared: (fence: Fence) => boolean = () => false,
  ): RunningClaim[] {
    const late: RunningClaim[] = [];
    const later: Deadline[] = [];
    for (
      let next = this.#heap.peek();
      next !== undefined && next.at <= now;
      next = this.#heap.peek()
    ) {
      this.#heap.pop();
      const record = state.runs.get(next.run)?.modules[next.module];
      if (record === undefined || !liveFences(record).includes(next.fence)) continue;
      if (spared(next.fence)) later.push({ ...next, at: now + MARGIN_MS });
      else late.push({ run: next.run, module: next.module, fence: next.fence });
    }
    for (const deadline of later) this.#heap.push(deadline);
    return late;
  }
}
