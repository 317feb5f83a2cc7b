/**
 * Decides which finished runs this node sends. A run belongs to the node that leads when it
 * finishes, even if that node later steps down or merges into another cell. The other members keep
 * the run for TRACE_HANDOVER_MS, in case the leader fails before sending it.
 */
import type { CellState, RunRecord } from '../../core/cell/state/state.ts';
import { isSampled } from './ids.ts';
import { TRACE_BACKLOG_MODULES_MAX, TRACE_BACKLOG_RUNS_MAX, TRACE_HANDOVER_MS } from './limits.ts';

/** A node is `leaderless` while it has no contact with a leader that has a quorum. */
export type Role = 'leader' | 'follower' | 'leaderless';

export class TraceBacklog {
  /** The runs that the leader may not have sent yet, with the monotonic time they were noticed. */
  #standby: { readonly run: RunRecord; readonly seenAt: number }[] = [];
  readonly #queue: RunRecord[] = [];
  #queuedModules = 0;
  /** The runs that were noticed and finished at or after `#horizon`, with their finish times. */
  readonly #seen = new Map<string, number>();
  /** Runs that finished before this log time are another leader's, for example imported ones. */
  #horizon: number;
  readonly #ratio: number;

  /**
   * @param startedAt When this node started, in Unix milliseconds.
   * @param ratio The share of runs to send.
   */
  constructor(startedAt: number, ratio: number) {
    this.#ratio = ratio;
    this.#horizon = startedAt - TRACE_HANDOVER_MS;
  }

  /**
   * Notices the runs that have finished since the last call.
   * @param now The monotonic time in ms.
   * @returns The number of runs that were dropped because the backlog is full.
   */
  observe(state: Pick<CellState, 'finished' | 'now'>, role: Role, now: number): number {
    for (const run of state.finished.values()) {
      if (run.finishedAt < this.#horizon || this.#seen.has(run.runId)) continue;
      this.#seen.set(run.runId, run.finishedAt);
      if (isSampled(run.runId, this.#ratio)) this.#standby.push({ run, seenAt: now });
    }
    this.#horizon = Math.max(this.#horizon, state.now - TRACE_HANDOVER_MS);
    for (const [runId, at] of this.#seen) if (at < this.#horizon) this.#seen.delete(runId);

    if (role === 'follower')
      this.#standby = this.#standby.filter(({ seenAt }) => now - seenAt < TRACE_HANDOVER_MS);
    if (role !== 'leader') {
      this.#standby = this.#standby.slice(-TRACE_BACKLOG_RUNS_MAX);
      return 0;
    }
    for (const { run } of this.#standby.splice(0)) {
      this.#queue.push(run);
      this.#queuedModules += run.modules.length;
    }
    let dropped = 0;
    for (; this.#isOverfull; dropped++) this.take();
    return dropped;
  }

  /** Removes and returns the oldest run to send. */
  take(): RunRecord | undefined {
    const run = this.#queue.shift();
    this.#queuedModules -= run?.modules.length ?? 0;
    return run;
  }

  get #isOverfull(): boolean {
    const { length } = this.#queue;
    return (
      length > TRACE_BACKLOG_RUNS_MAX ||
      (length > 1 && this.#queuedModules > TRACE_BACKLOG_MODULES_MAX)
    );
  }
}
