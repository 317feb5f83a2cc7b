/**
 * Notices that a merge target has forgotten an import, because it was restored from an image before
 * the nodes of the merge source had received its log.
 */
import { TERMS_KEPT_MAX } from '../../core/cell/state/lineage/term-history.ts';
import type { CellState } from '../../core/cell/state/state.ts';
import type { CellId, LogIndex } from '../../core/lib/ids.ts';

/** Whether the state lacks the terms that `source` sent last. A full history may have dropped them. */
export function hasLostImport({ lineage }: CellState, source: CellId, imported: LogIndex): boolean {
  const { upTo = 0 } = lineage.terms.find(({ cell }) => cell === source) ?? {};
  const kept = lineage.terms.reduce((sum, { starts }) => sum + starts.length, 0);
  return upTo < imported && kept < TERMS_KEPT_MAX;
}
