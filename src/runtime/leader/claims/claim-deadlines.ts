/**
 * The leader's fallback for module timeouts. Workers normally enforce timeouts. If a worker hangs,
 * or is gone while its session is still valid, the leader releases the claim a little later. A
 * deadline counts from when the leader first saw the claim start, on the monotonic clock, because log
 * timestamps can jump. Deadlines are kept in a heap, so only the due ones are examined.
 */
import { Heap } from '../../../core/lib/collections/heap.ts';
import type { Fence } from '../../../core/lib/ids.ts';
import { isForWorkers, liveFences, specOf } from '../../../core/cell/state/accessors.ts';
import { graceMsOf } from '../../../core/cell/spec/policy.ts';
import { moduleAt, type CellState } from '../../../core/cell/state/state.ts';
import type { RunningClaim } from '../../../core/cell/spec/types.ts';
import { isQueued } from '../../../core/cell/state/scheduling/queued-ahead.ts';

/** Added to the module's timeout and grace period, to allow for delivering the result. */
const MARGIN_MS = 10_000;
/** The deadlines of ended claims are dropped when the heap has doubled, plus this many. */
const PRUNE_SLACK = 1024;

interface Deadline extends RunningClaim {
  /** The deadline, in monotonic milliseconds. */
  readonly at: number;
}

export class ClaimDeadlines {
  #heap = new Heap<Deadline>((a, b) => a.at < b.at);
  #pruneAtSize = PRUNE_SLACK;

  get size(): number {
    return this.#heap.size;
  }

  /** Rebuilds the deadlines for a new leader, which gives each claim its full timeout again. */
  rebuild(state: CellState, now: number): void {
    this.#heap = new Heap<Deadline>((a, b) => a.at < b.at);
    for (const session of [...state.sessions.values(), state.workerSession]) {
      for (const [fence, module] of session.claims)
        this.claimed(state, { run: module.run.number, module: module.index, fence }, now);
    }
  }

  claimed(state: CellState, { run, module, fence }: RunningClaim, now: number): void {
    const record = moduleAt(state, run, module);
    if (record === undefined || isQueued(record)) return;
    const spec = specOf(record);
    // Only the leader enforces the timeout of an HTTP worker.
    const endMs = spec.timeoutMs + (isForWorkers(record) ? 0 : graceMsOf(spec) + MARGIN_MS);
    if (spec.timeoutMs > 0) this.#heap.push({ run, module, fence, at: now + endMs });
    if (this.#heap.size < this.#pruneAtSize) return;
    // Most claims end hours before their deadline.
    this.#heap.filter((deadline) => isLive(state, deadline));
    this.#pruneAtSize = 2 * this.#heap.size + PRUNE_SLACK;
  }

  /**
   * Removes and returns the live claims that are overdue. Each is returned once.
   * @param spared Identifies claims that have succeeded and are about to be recorded. They are
   * checked again later.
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
      if (!isLive(state, next)) continue;
      if (spared(next.fence)) later.push({ ...next, at: now + MARGIN_MS });
      else late.push({ run: next.run, module: next.module, fence: next.fence });
    }
    for (const deadline of later) this.#heap.push(deadline);
    return late;
  }
}

function isLive(state: CellState, { run, module, fence }: RunningClaim): boolean {
  const record = state.runs.get(run)?.modules[module];
  return record !== undefined && liveFences(record).includes(fence);
}
