/**
 * Remembers which scheduled times of a trigger have run, for far longer than its history. A time that
 * no longer fits is not taken for one that never ran: it falls into a forgotten period.
 */
import type { TriggerTimes } from '../../../../records/automation/backfill.ts';
import {
  TIME_SERIES_MAX,
  TRIGGER_HISTORY_MAX,
} from '../../../../records/automation/trigger-limits.ts';
import type { Occasion } from '../../../../records/automation/trigger.ts';
import { supports } from '../../spec/level.ts';
import { runsOfKey } from '../../state/requests/duplicates.ts';
import type { CellState } from '../../state/state.ts';
import { findTombstone } from '../../state/tombstones.ts';
import { occasionKey } from '../../state/trigger-runs.ts';
import { copiesAt, storeCombined } from '../../tables/combined.ts';
import { heldUntil } from '../holds.ts';
import { compact, includes, lastOf, seriesOf, single } from './series.ts';

/** An `unknown` time may have run. */
export type TimeStatus = 'missing' | 'ran' | 'unknown';

export function timeKey(id: string, time: number): string {
  return occasionKey(id, 'schedule', String(time));
}

/** Returns a function that tells whether a scheduled time of a trigger has run. */
export function timeStatuses(state: CellState, id: string): (time: number) => TimeStatus {
  const { ran, forgottenFrom, forgottenTo } = ranTimesOf(state, id);
  const restoredAt = heldUntil(state, id);
  return (time) => {
    const key = timeKey(id, time);
    const hasRun =
      includes(ran, time) ||
      state.requests.has(key) ||
      runsOfKey(state, key).length > 0 ||
      findTombstone(state, key) !== undefined;
    if (hasRun) return 'ran';
    // A backfill that a restore has lost may have run any earlier time.
    const isForgotten = time <= restoredAt || (forgottenFrom <= time && time <= forgottenTo);
    return isForgotten ? 'unknown' : 'missing';
  };
}

/** Notes an occasion before the history does, so that a new row misses nothing. */
export function noteOccasion(state: CellState, id: string, occasion: Occasion): void {
  if (!supports(state.level, 'backfills')) return;
  const known = ranTimesOf(state, id);
  const added = hasRunTime(occasion) ? [single(occasion.time)] : [];
  if (added.length > 0 || !state.tables.triggerTimes.rows.has(id))
    store(state, id, [{ ...known, ran: [...known.ran, ...added] }]);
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

/** A time that was left to an equal trigger has run there. */
function hasRunTime({ kind, outcome }: Occasion): boolean {
  return kind === 'schedule' && (outcome === 'fired' || outcome === 'duplicate');
}

function ranTimesOf(state: CellState, id: string): TriggerTimes {
  const [stored] = copiesAt(state, 'triggerTimes', id);
  if (stored !== undefined) return stored;
  // The trigger has not fired since level 5, so its history is all that is known.
  const history = copiesAt(state, 'triggerProgress', id)[0]?.history ?? [];
  const oldest = history.filter(({ outcome }) => outcome === 'fired')[TRIGGER_HISTORY_MAX - 1];
  const ran = seriesOf(history.filter(hasRunTime).map(({ time }) => time));
  return { ran, forgottenFrom: 0, forgottenTo: oldest?.time ?? 0 };
}

/** Stores the union of the copies. Beyond the limit, it forgets the series that begin first. */
function store(state: CellState, id: string, copies: readonly TriggerTimes[]): void {
  const ran = compact(copies.flatMap((copy) => copy.ran));
  const dropped = ran.splice(0, Math.max(0, ran.length - TIME_SERIES_MAX));
  const ends = [
    ...dropped.flatMap((one) => [one.first, lastOf(one)]),
    ...copies.flatMap((one) => (one.forgottenTo === 0 ? [] : [one.forgottenFrom, one.forgottenTo])),
  ];
  const forgottenTo = Math.max(0, ...ends);
  const forgottenFrom = Math.min(forgottenTo, ...ends);
  storeCombined(state, 'triggerTimes', id, { ran, forgottenFrom, forgottenTo });
}
