/**
 * Keeps the times at which users did not want a trigger to fire. The other side of a partition may
 * have fired it anyway, and a merge stops those runs. See src/features/triggers/DESIGN.md.
 */
import { TRIGGER_TIME_MAX, WITHDRAWALS_MAX } from '../../../records/automation/trigger-limits.ts';
import type { Withdrawal } from '../../../records/automation/trigger.ts';
import { tables } from '../../../records/tables.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import { cancelRun } from '../../../core/cell/rules/endings/stop-run.ts';
import { pauseOnce } from '../../../core/cell/rules/pause.ts';
import { ok, type Applied } from '../../../core/cell/spec/reply.ts';
import { sentence } from '../../../core/cell/spec/sentences.ts';
import type { CellEvent } from '../../../core/cell/spec/types.ts';
import { isWanted } from '../../../core/cell/state/requests/duplicates.ts';
import type { CellState, RunRecord } from '../../../core/cell/state/state.ts';
import { isFired, liveRunsOf, triggerIdOf } from '../../../core/cell/state/trigger-runs.ts';
import { copiesAt, storeCombined } from '../../../core/cell/tables/combined.ts';
import { isTriggerPaused } from '../../../core/cell/occasions/rows.ts';
import { releaseDeliveries } from './kept-deliveries.ts';

/** The end of a period that has not ended. */
const OPEN = TRIGGER_TIME_MAX;

function withdrawalsOf(state: CellState, trigger: string): Withdrawal[] {
  return copiesAt(state, 'triggerWithdrawals', trigger).flatMap(({ periods }) => periods);
}

/** Adds periods to those of a trigger. Two accounts of one period are reduced to their overlap. */
function store(state: CellState, trigger: string, added: readonly Withdrawal[]): void {
  const all = [...withdrawalsOf(state, trigger), ...added];
  const periods = [...Map.groupBy(all, ({ cause, id }) => `${cause} ${id}`)]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([, accounts]) => accounts.reduce(overlapOf))
    .sort((a, b) => b.until - a.until || b.after - a.after)
    .slice(0, WITHDRAWALS_MAX);
  const { rows } = state.tables.triggerWithdrawals;
  rows.delete(trigger);
  storeCombined(state, 'triggerWithdrawals', trigger, { periods });
  for (const oldest of rows.keys()) {
    if (rows.size <= tables.triggerWithdrawals.keysMax) break;
    rows.delete(oldest);
  }
}

function overlapOf(a: Withdrawal, b: Withdrawal): Withdrawal {
  return { ...a, after: Math.max(a.after, b.after), until: Math.min(a.until, b.until) };
}

/** Begins a period. It never covers a run that this cell has, even if the clock has gone back. */
export function withdrawFrom(
  state: CellState,
  trigger: string,
  wall: number,
  cause: Withdrawal['cause'],
  id = '',
): void {
  const after = Math.max(wall, ...liveRunsOf(state, trigger).map(({ spec }) => spec.trigger!.time));
  store(state, trigger, [{ cause, id, after, until: OPEN }]);
}

/** Ends the pauses that reach beyond `until`. */
export function endPauses(state: CellState, trigger: string, until: number): void {
  const ended = withdrawalsOf(state, trigger).filter(
    (one) => one.cause === 'pause' && one.until > until,
  );
  if (ended.length > 0)
    store(
      state,
      trigger,
      ended.map((one) => overlapOf(one, { ...one, until })),
    );
}

/** Withdraws one time, which the leader has found missing from an edited schedule. */
export function withdrawTime(state: CellState, trigger: string, time: number): Applied {
  const events: CellEvent[] = [];
  store(state, trigger, [{ cause: 'unscheduled', id: String(time), after: time - 1, until: time }]);
  for (const run of liveRunsOf(state, trigger)) stopIfWithdrawn(state, run, events);
  return { reply: ok, events };
}

/** Returns the periods that cover a run, if it was started automatically and is still wanted. */
export function periodsOver(state: CellState, run: RunRecord): Withdrawal[] {
  const { trigger } = run.spec;
  if (trigger === undefined || trigger.kind === 'manual' || !isFired(run)) return [];
  // A user asks for a backfill, often for the very times of a pause.
  if (trigger.backfill === true) return [];
  if (!isWanted(run)) return [];
  return withdrawalsOf(state, triggerIdOf(run)).filter(
    ({ after, until }) => after < trigger.time && trigger.time <= until,
  );
}

/**
 * Cancels a run whose time was withdrawn. A delivery or a file from a pause would then be lost, since
 * it counts as handled, so its run is only paused.
 */
export function stopIfWithdrawn(state: CellState, run: RunRecord, events: CellEvent[]): void {
  if (mutant(state.hooks, 'withdrawn-time-runs')) return;
  const periods = periodsOver(state, run).filter(({ cause }) => cause !== 'edit');
  if (periods.length === 0) return;
  if (run.spec.trigger!.kind === 'schedule' || periods.some(({ cause }) => cause === 'removal'))
    cancelRun(state, run, sentence('timeWithdrawn'), events, run.startedAt !== 0);
  else if (isTriggerPaused(state, triggerIdOf(run)))
    pauseOnce(state, run, 'trigger', sentence('triggerPausedElsewhere'), events);
}

/** Resumes the deliveries that one side has kept, if the other side has ended the pause. */
export function releaseMergedDeliveries(
  state: CellState,
  runs: Iterable<RunRecord>,
  events: CellEvent[],
): void {
  if (!mutant(state.hooks, 'merged-delivery-stays-paused')) releaseDeliveries(state, runs, events);
}

/** Combines the copies that a merge has left. */
export function settleWithdrawals(state: CellState): void {
  for (const trigger of state.tables.triggerWithdrawals.rows.keys())
    if (copiesAt(state, 'triggerWithdrawals', trigger).length > 1) store(state, trigger, []);
}
