/** Tells whether the scheduled times of a trigger have run, and whether they have failed. */
import { ranTimesOf, scheduleOf } from '../occasions/ran-times.ts';
import { includes } from '../occasions/series.ts';
import { runsOfKey } from '../../../../core/cell/state/requests/duplicates.ts';
import { isRunFinal, type CellState, type RunRecord } from '../../../../core/cell/state/state.ts';
import { findTombstone } from '../../../../core/cell/state/lineage/tombstones.ts';
import { occasionKey } from '../../../../core/cell/spec/occasion-key.ts';
import { heldUntil } from '../holds.ts';
import type { TimeStatus } from './action.ts';

/** A failed time runs again as a new occasion, which has the round of its backfill. */
export function occasionOfTime(time: number, round: number): string {
  return round === 0 ? String(time) : `${time}-${round}`;
}

export function timeKey(id: string, time: number, round = 0): string {
  return occasionKey(id, 'schedule', occasionOfTime(time, round));
}

export function isKeyUsed(state: CellState, key: string): boolean {
  return (
    state.requests.has(key) ||
    runsOfKey(state, key).length > 0 ||
    findTombstone(state, key) !== undefined
  );
}

/** Returns the retained runs and reruns for the scheduled times of a trigger. */
export function scheduledRunsOf(state: CellState, id: string): RunRecord[] {
  return [...state.runs.values()].filter((run) => scheduleOf(state, run) === id);
}

/** Returns a function that gives the status of a scheduled time, until the state changes. */
export function timeStatuses(state: CellState, id: string): (time: number) => TimeStatus {
  const { ran, forgottenFrom, forgottenTo, succeeded, failed, resultsAfter } = ranTimesOf(
    state,
    id,
  );
  // A backfill or a rerun that a restore has lost may have run any earlier time.
  const restoredAt = heldUntil(state, id);
  let unfinished: ReadonlySet<number> | undefined;
  return (time) => {
    if (includes(succeeded, time)) return 'ran';
    const hasFailed = includes(failed, time);
    if (!hasFailed && !includes(ran, time) && !isKeyUsed(state, timeKey(id, time))) {
      const isForgotten = time <= restoredAt || (forgottenFrom <= time && time <= forgottenTo);
      return isForgotten ? 'unknown' : 'missing';
    }
    unfinished ??= new Set(
      scheduledRunsOf(state, id).flatMap(({ phase, spec }) =>
        isRunFinal(phase) ? [] : spec.trigger!.time,
      ),
    );
    if (unfinished.has(time)) return 'ran';
    return hasFailed && time > Math.max(resultsAfter, restoredAt) ? 'failed' : 'unrecorded';
  };
}
