/**
 * Remembers which scheduled times of a trigger have run, and how they ended, for far longer than its
 * history. A time that no longer fits is not taken for one that never ran: it falls into a forgotten
 * period.
 */
import type { Series, TriggerTimes } from '../../../../records/automation/backfill.ts';
import {
  TIME_SERIES_MAX,
  TRIGGER_HISTORY_MAX,
} from '../../../../records/automation/trigger-limits.ts';
import type { Occasion } from '../../../../records/automation/trigger.ts';
import { isRunFinal, type CellState, type RunRecord } from '../../../../core/cell/state/state.ts';
import { isFired, triggerIdOf } from '../../../../core/cell/state/trigger-runs.ts';
import { copiesAt, storeCombined } from '../../../../core/cell/tables/combined.ts';
import type { Tables } from '../../../../core/cell/tables/snapshot.ts';
import { compact, includes, lastOf, seriesOf, withTime } from './series.ts';
import { unknownWork } from '../../../../core/cell/occasions/subject.ts';

export function ranTimesOf(cell: Pick<CellState, 'tables'>, id: string): TriggerTimes {
  const [stored] = copiesAt(cell, 'triggerTimes', id);
  if (stored !== undefined) return stored;
  // The trigger was stored without a row, so its history is all that is known.
  const history = copiesAt(cell, 'triggerProgress', id)[0]?.history ?? [];
  // Runs and skips have separate budgets, and a dropped skip may have been a `duplicate`.
  const budgets = Map.groupBy(history, ({ outcome }) => outcome === 'fired').values();
  const oldest = Array.from(budgets, (entries) => entries[TRIGGER_HISTORY_MAX - 1]?.time ?? 0);
  return {
    ran: seriesOf(history.filter(hasRunTime).map(({ time }) => time)),
    forgottenFrom: 0,
    forgottenTo: Math.max(0, ...oldest),
    succeeded: [],
    failed: [],
    resultsAfter: 0,
    rounds: 0,
  };
}

/** A time that was left to an equal trigger has run there. */
function hasRunTime({ kind, outcome }: Occasion): boolean {
  return kind === 'schedule' && (outcome === 'fired' || outcome === 'duplicate');
}

/** Notes an occasion before the history does, so that a new row misses nothing. */
export function noteOccasion(state: CellState, id: string, occasion: Occasion): void {
  const known = ranTimesOf(state, id);
  if (hasRunTime(occasion))
    store(state, id, [{ ...known, ran: withTime(known.ran, occasion.time) }]);
  else if (!state.tables.triggerTimes.rows.has(id)) store(state, id, [known]);
}

/** Returns the ID of the trigger whose scheduled time a run or a rerun is for. */
export function scheduleOf({ tables }: CellState, run: RunRecord): string | undefined {
  const { trigger } = run.spec;
  if (trigger?.kind !== 'schedule') return undefined;
  // A stored rerun may have only the name of its trigger.
  const id = triggerIdOf(run);
  return tables.triggers.rows.get(trigger.name)?.find((row) => id === '' || row.id === id)?.id;
}

/** Notes how a run for a scheduled time has ended. */
export function noteResult(state: CellState, run: RunRecord): void {
  const id = scheduleOf(state, run);
  if (id === undefined || !isRunFinal(run.phase) || run.cancelCode === 'duplicate') return;
  if (isOtherWork(run)) return;
  const { time } = run.spec.trigger!;
  const known = ranTimesOf(state, id);
  const result = run.phase === 'succeeded' ? 'succeeded' : 'failed';
  if (includes(known[result], time)) return;
  const ran = withTime(known.ran, time);
  store(state, id, [{ ...known, ran, [result]: withTime(known[result], time) }]);
}

/** Whether a run repeats a scheduled or backfilled time with other parameters. */
function isOtherWork(run: RunRecord): boolean {
  const { occasion, trigger } = run.spec;
  if (occasion === undefined || isFired(run)) return false;
  return occasion.work !== '' && occasion.work !== unknownWork(String(trigger!.time));
}

/** Counts a new backfill of failed times, and returns its round. */
export function beginRound(state: CellState, id: string): number {
  const known = ranTimesOf(state, id);
  store(state, id, [{ ...known, rounds: known.rounds + 1 }]);
  return known.rounds + 1;
}

/**
 * Prepares a merge with another cell's tables. One side may have no row for a trigger that has
 * fired, and the other side's row would hide its history.
 */
export function alignRanTimes(state: CellState, tables: Tables): void {
  const rowsOf = (side: Tables): Set<string> => new Set(side.triggerTimes.rows.keys());
  const [own, other] = [rowsOf(state.tables), rowsOf(tables)];
  for (const id of new Set([...own, ...other]))
    if (own.has(id) !== other.has(id))
      store(state, id, [ranTimesOf(state, id), ranTimesOf({ tables }, id)]);
}

/** Combines the copies that a merge has left, and drops those of removed triggers. */
export function settleRanTimes(state: CellState, triggers: ReadonlySet<string>): void {
  const { rows } = state.tables.triggerTimes;
  for (const id of rows.keys()) {
    const copies = copiesAt(state, 'triggerTimes', id);
    if (!triggers.has(id)) rows.delete(id);
    else if (copies.length > 1) store(state, id, copies);
  }
}

/** Stores the union of the copies. Beyond the limit, it forgets the series that begin first. */
function store(state: CellState, id: string, copies: readonly TriggerTimes[]): void {
  const union = (set: 'ran' | 'succeeded' | 'failed'): { kept: Series[]; dropped: Series[] } => {
    const kept = compact(copies.flatMap((copy) => copy[set]));
    return { kept, dropped: kept.splice(0, Math.max(0, kept.length - TIME_SERIES_MAX)) };
  };
  const [ran, succeeded] = [union('ran'), union('succeeded')];
  const ends = [
    ...ran.dropped.flatMap((one) => [one.first, lastOf(one)]),
    ...copies.flatMap((one) => (one.forgottenTo === 0 ? [] : [one.forgottenFrom, one.forgottenTo])),
  ];
  const forgottenTo = Math.max(0, ...ends);
  storeCombined(state, 'triggerTimes', id, {
    ran: ran.kept,
    forgottenFrom: Math.min(forgottenTo, ...ends),
    forgottenTo,
    succeeded: succeeded.kept,
    failed: union('failed').kept,
    resultsAfter: Math.max(
      ...copies.map(({ resultsAfter }) => resultsAfter),
      ...succeeded.dropped.map(lastOf),
    ),
    rounds: Math.max(...copies.map(({ rounds }) => rounds)),
  });
}
