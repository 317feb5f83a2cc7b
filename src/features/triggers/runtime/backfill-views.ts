/** Answers the queries `backfills` and `timeStatuses`. */
import type { CellState } from '../../../core/cell/state/state.ts';
import type { TimeStatus } from '../core/backfill/action.ts';
import { timeStatuses } from '../core/backfill/statuses.ts';
import { backfillsOf, isUnfinished, nextTimeOf } from '../core/backfill/rows.ts';
import { timesOf } from '../core/occasions/series.ts';
import { hasSucceeded } from '../core/backfill/step.ts';
import { leavesSchedules } from '../../../core/cell/occasions/rows.ts';
import type { Backfill } from '../../../records/automation/backfill.ts';

/** The number of failed times that a view lists. */
const FAILED_TIMES_MAX = 20;

/** Times are in Unix milliseconds. */
export interface BackfillView {
  readonly id: string;
  readonly state: 'running' | 'succeeded' | 'failed' | 'cancelled';
  readonly from: number;
  readonly to: number;
  readonly parallel: number;
  readonly onlyFailed: boolean;
  readonly by: string;
  readonly createdAt: number;
  /** Each scheduled time is in `total` and in one other count. */
  readonly counts: Readonly<
    Record<'total' | 'pending' | 'running' | 'succeeded' | 'failed' | 'skipped', number>
  >;
  /** The first times whose runs did not succeed. */
  readonly failedTimes: readonly number[];
  /** How many of the skipped times had failed. */
  readonly skippedFailed: number;
  /** Why no further time starts, as one clause. */
  readonly problem?: string;
}

/** Returns the backfills of the trigger with this ID, newest first. */
export function listBackfills(state: CellState, trigger: string): BackfillView[] {
  return backfillsOf(state, trigger)
    .map(({ id, backfill }) => viewOf(state, id, backfill))
    .toReversed();
}

export function statusesOfTimes(
  state: CellState,
  { trigger, times }: { readonly trigger: string; readonly times: readonly number[] },
): TimeStatus[] {
  return times.map(timeStatuses(state, trigger));
}

function viewOf(state: CellState, id: string, backfill: Backfill): BackfillView {
  const { request, createdAt, startedUpTo, open, stopped } = backfill;
  const { from, to, parallel, onlyFailed, by, leftOut } = request;
  const times = timesOf(request.times);
  // A merge may have overruled a failure.
  const failed = timesOf(backfill.failed).filter((time) => !hasSucceeded(state, backfill, time));
  const isFailed = new Set(failed);
  const skipped = timesOf(backfill.skipped).filter((time) => !isFailed.has(time)).length;
  const pending = times.filter((time) => time > startedUpTo).length;
  const counts = {
    total: times.length + leftOut,
    pending,
    running: open.length,
    succeeded: times.length - pending - open.length - failed.length - skipped,
    failed: failed.length,
    skipped: skipped + leftOut,
  };
  const result = pending + failed.length === 0 ? 'succeeded' : 'failed';
  const ending = stopped === 'cancelled' && pending > 0 ? 'cancelled' : result;
  const problem = pending > 0 && problemOf(state, backfill);
  return {
    id,
    state: isUnfinished(backfill) ? 'running' : ending,
    from,
    to,
    parallel,
    onlyFailed,
    by,
    createdAt,
    counts,
    failedTimes: failed.slice(0, FAILED_TIMES_MAX),
    skippedFailed: request.leftOutFailed,
    ...(problem && { problem }),
  };
}

function problemOf(state: CellState, backfill: Backfill): string {
  switch (backfill.stopped) {
    case 'cancelled':
      return 'it was cancelled';
    case 'restored':
      return 'the cluster was restored, and has forgotten which times ran after the backup';
    case 'unknown':
      return `the trigger no longer knows whether the next time has ${backfill.request.onlyFailed ? 'failed' : 'run'}; repeat the backfill with --dry-run`;
    case 'unscheduled':
      return 'the trigger no longer has a schedule';
    case 'no':
      if (nextTimeOf(backfill) !== undefined && leavesSchedules(state))
        return 'it waits for the other side of a partition';
      return (
        backfill.problem && `its next run is refused, and will be tried again: ${backfill.problem}`
      );
  }
}
