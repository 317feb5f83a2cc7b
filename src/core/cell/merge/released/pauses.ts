/** Merges the pauses that each run stores at level 5. */
import { PAUSE_KEY } from '../../../../records/tables.ts';
import { setPaused } from '../../rules/pause.ts';
import { pauseOf } from '../../rules/table-rows.ts';
import type { CellEvent } from '../../spec/types.ts';
import { cancelledFor } from '../../state/accessors.ts';
import { editRun } from '../../state/mutate.ts';
import type { CellState, RunRecord } from '../../state/state.ts';
import { mergeTable } from '../../tables/merge.ts';
import { deleteRows, emptyTable } from '../../tables/table.ts';

/**
 * Copies the pauses and resumes of `other` to a live run. `other` is a duplicate of the run, or
 * another cell's record of it.
 */
export function mergeRunPauses(
  state: CellState,
  run: RunRecord,
  other: RunRecord,
  events: CellEvent[],
): void {
  if (other.pauses === null) return;
  const table = (editRun(state, run).pauses ??= emptyTable());
  mergeTable(table, other.pauses);
  // If the other side paused the run without having seen its cancellation, drop that pause. It
  // would block the clean-up modules.
  if (cancelledFor(run) !== undefined && cancelledFor(other) === undefined)
    for (const { id } of other.pauses.rows.get(PAUSE_KEY) ?? []) deleteRows(table, PAUSE_KEY, id);
  events.push(...setPaused(state, run, pauseOf(table)));
}
