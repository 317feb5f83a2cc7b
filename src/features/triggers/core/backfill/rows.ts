/** Reads and stores the rows of the table `backfills`, whose copies are combined in a merge. */
import { backfillValue, type Backfill } from '../../../../records/automation/backfill.ts';
import { jsonText } from '../../../../core/lib/json-text.ts';
import { mutant } from '../../../../core/lib/mutants.ts';
import type { CellState } from '../../../../core/cell/state/state.ts';
import { copiesAt, storeCombined } from '../../../../core/cell/tables/combined.ts';
import { firstAfter, seriesOf, timesOf } from '../occasions/series.ts';

export interface StoredBackfill {
  readonly id: string;
  readonly backfill: Backfill;
}

export function backfillOf(state: CellState, id: string): Backfill | undefined {
  return copiesAt(state, 'backfills', id)[0];
}

/** Returns the backfills of one trigger or of all, oldest first. */
export function backfillsOf(state: CellState, trigger?: string): StoredBackfill[] {
  return Array.from(state.tables.backfills.rows.keys(), (id) => ({
    id,
    backfill: backfillOf(state, id)!,
  }))
    .filter(({ backfill }) => (trigger ?? backfill.row) === backfill.row)
    .sort((a, b) => a.backfill.createdAt - b.backfill.createdAt || (a.id < b.id ? -1 : 1));
}

export function storeBackfill(state: CellState, id: string, backfill: Backfill): void {
  storeCombined(state, 'backfills', id, backfill);
}

/** Returns the time that a backfill starts next, unless it has started all or was stopped. */
export function nextTimeOf({ stopped, request, startedUpTo }: Backfill): number | undefined {
  return stopped === 'no' ? firstAfter(request.times, startedUpTo) : undefined;
}

export function isUnfinished(backfill: Backfill): boolean {
  return backfill.open.length > 0 || nextTimeOf(backfill) !== undefined;
}

/** Combines the copies that a merge has left, and drops the backfills of removed triggers. */
export function settleBackfills(state: CellState, triggers: ReadonlySet<string>): void {
  const { rows } = state.tables.backfills;
  for (const id of rows.keys()) {
    const copies = copiesAt(state, 'backfills', id);
    if (!triggers.has(copies[0]!.row)) rows.delete(id);
    else if (copies.length > 1) {
      const both = copies.reduce(combine);
      const isRevived = mutant(state.hooks, 'backfill-cancel-not-merged');
      storeBackfill(state, id, isRevived ? { ...both, stopped: 'no' } : both);
    }
  }
}

function combine(a: Backfill, b: Backfill): Backfill {
  const stopped = backfillValue.fields.stopped.words.findLast(
    (cause) => cause === a.stopped || cause === b.stopped,
  )!;
  // Two cells may have computed different times or rounds for a resent request. Progress through one list
  // says nothing about the other, and the times that have run are skipped in their turn.
  const [one, other] = [a, b].map(({ round, request }) => jsonText([round, request.times])) as [
    string,
    string,
  ];
  if (one !== other) return { ...(one < other ? a : b), stopped };
  const isOpenIn = (copy: Backfill, time: number): boolean =>
    time > copy.startedUpTo || copy.open.includes(time);
  const open = [...a.open, ...b.open].filter((time) => isOpenIn(a, time) && isOpenIn(b, time));
  return {
    ...(a.startedUpTo > b.startedUpTo ? a : b),
    createdAt: Math.min(a.createdAt, b.createdAt),
    open: [...new Set(open)].sort((x, y) => x - y),
    failed: seriesOf(timesOf([...a.failed, ...b.failed])),
    skipped: seriesOf(timesOf([...a.skipped, ...b.skipped])),
    stopped,
  };
}
