/**
 * Notices that a merge target has forgotten an import, because it was restored from an image before
 * the nodes of the merge source had received its log.
 */
import { TERMS_KEPT_MAX } from '../../core/cell/state/lineage/term-history.ts';
import type { CellState } from '../../core/cell/state/state.ts';
import type { PreviousLog } from '../storage/previous-log.ts';

/**
 * Whether the state lacks the terms that the previous log's cell sent last. That proves nothing if
 * the history of terms is full, or if the cell continued from that log and then left a fork.
 */
export function hasLostImport(state: CellState, previous: PreviousLog): boolean {
  const { terms } = state.lineage;
  const { upTo = 0 } = terms.find(({ cell }) => cell === previous.cell) ?? {};
  const kept = terms.reduce((sum, { starts }) => sum + starts.length, 0);
  const lacksTerms = upTo < (previous.imported ?? 0) && kept < TERMS_KEPT_MAX;
  return lacksTerms && !continuesFrom(state, previous);
}

/** Whether a cell descends from the whole previous log, and not by way of the merge target. */
function continuesFrom({ cellId, lineage }: CellState, previous: PreviousLog): boolean {
  const { cell, target, imported = 0 } = previous;
  const at = lineage.former.findIndex(({ id, last }) => id === cell && last >= imported);
  if (at === -1) return false;
  return cellId !== target && lineage.former.slice(at + 1).every(({ id }) => id !== target);
}
