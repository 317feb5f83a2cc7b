/**
 * Remembers the runs that users have deleted, so that their summaries are hidden at once, also in
 * segments that a merge brings later. The keys are the tombstones of a table without rows.
 */
import { HISTORY_KEY_LENGTH } from '../../../records/history.ts';
import { Hasher } from '../../../core/lib/hash.ts';
import { originsOf } from '../../../core/cell/state/lineage/lineage.ts';
import type { CellState, RunRecord } from '../../../core/cell/state/state.ts';
import { trimTombstones } from '../../../core/cell/tables/table.ts';
import { periodAt, schedulePurge } from './mark.ts';

/**
 * Returns the keys of a run, one for each ID that it has had. Two summaries describe the same run if
 * they share a key. The request key is included because two cells may give one ID to different runs.
 * @param origins Needed for a record that is not in the state.
 */
export function historyKeysOf(
  state: CellState,
  { number, requestKey }: RunRecord,
  origins = originsOf(state, number),
): string[] {
  return origins.map((origin) =>
    new Hasher()
      .text(requestKey)
      .text(origin.cell)
      .number(origin.number)
      .hex()
      .slice(0, HISTORY_KEY_LENGTH),
  );
}

export function isDeleted(state: CellState, keys: readonly string[]): boolean {
  return keys.some((key) => state.tables.historyDeletions.tombstones.has(key));
}

export function deleteSummary(
  state: CellState,
  keys: readonly string[],
  submittedAt: number,
): void {
  const table = state.tables.historyDeletions;
  for (const key of keys) table.tombstones.add(key);
  trimTombstones(table);
  schedulePurge(state, periodAt(submittedAt));
}

export function deleteSummaryOf(state: CellState, run: RunRecord): void {
  deleteSummary(state, historyKeysOf(state, run), run.submittedAt);
}
