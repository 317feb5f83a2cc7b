/**
 * The option `debounce` of a job: a newer job with the same key cancels one whose delay has not
 * ended. Unlike a concurrency group, it never makes a job wait and never interrupts one.
 */
import { sentence } from '../../spec/sentences.ts';
import type { CellEvent } from '../../spec/types.ts';
import { cancelledFor, liveRunsWith } from '../../state/accessors.ts';
import type { CellState, RunRecord } from '../../state/state.ts';
import { isDelay, isDelayed } from '../../waits/status.ts';
import { cancelRun } from '../finish.ts';
import { isOlder } from './group-order.ts';
import { isQueued } from '../../state/trigger-runs.ts';

/** Cancels the delayed jobs that have the `debounce` key of `newest`. */
export function replaceDelayed(state: CellState, newest: RunRecord, events: CellEvent[]): void {
  const { debounce } = newest.spec;
  if (debounce === undefined) return;
  const reason = sentence('debounced', { run: newest.shortId });
  for (const run of liveRunsWith(state, `debounce ${debounce}`))
    if (run.requestKey !== newest.requestKey && isDelayed(run) && !state.held.has(run.number))
      cancelRun(state, run, reason, events, false, 'replaced');
}

/** Applies `debounce` to the jobs that the two sides of a partition have accepted. */
export function debounceAfterMerge(state: CellState, events: CellEvent[]): void {
  const newestByKey = new Map<string, RunRecord>();
  for (const run of state.runs.values()) {
    const { debounce } = run.spec;
    // A job that will not do the work must not replace one that would.
    if (debounce === undefined || cancelledFor(run) !== undefined || state.held.has(run.number))
      continue;
    const known = newestByKey.get(debounce);
    if (known === undefined || isOlder(state, known, run)) newestByKey.set(debounce, run);
  }
  for (const newest of newestByKey.values()) replaceDelayed(state, newest, events);
}

/**
 * Whether `debounce` has cancelled one copy of a job, although another side of a partition has
 * started it. A merge ignores such a cancel.
 */
export function isReplacedTooLate(run: RunRecord, copy: RunRecord): boolean {
  const { debounce, concurrency } = run.spec;
  if (debounce === undefined || run.cancelCode !== 'replaced') return false;
  // A concurrency group and `overlap` also replace runs, and may interrupt them.
  if (concurrency !== undefined || isQueued(run)) return false;
  return (
    cancelledFor(copy) === undefined &&
    copy.modules.some((module) => !isDelay(module) && module.fence !== 0)
  );
}
