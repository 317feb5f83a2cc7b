/**
 * Notices that a merge target has forgotten an import, because it was restored from an image before
 * the nodes of the merge source had received its log.
 */
import { TERMS_KEPT_MAX } from '../../core/cell/state/lineage/term-history.ts';
import type { CellState } from '../../core/cell/state/state.ts';
import type { PreviousLog } from '../storage/previous-log.ts';

/**
 * Whether the state lacks the terms that the previous log's cell sent last. A full history may have
 * dropped them.
 */
export function hasLostImport({ cellId, lineage }: CellState, previous: PreviousLog): boolean {
  const { cell: source, target, imported = 0 } = previous;
  // A cell that continues from the previous log has its runs, but forgets the terms of a fork.
  if (cellId !== target && lineage.former.some(({ id }) => id === source)) return false;
  const { upTo = 0 } = lineage.terms.find(({ cell }) => cell === source) ?? {};
  const kept = lineage.terms.reduce((sum, { starts }) => sum + starts.length, 0);
  return upTo < imported && kept < TERMS_KEPT_MAX;
}
