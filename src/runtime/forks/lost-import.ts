/**
 * Notices that a merge target has forgotten an import, because it was restored from an image before
 * the nodes of the merge source had received its log.
 */
import { supports } from '../../core/cell/spec/level.ts';
import { TERMS_KEPT_MAX } from '../../core/cell/state/lineage/term-history.ts';
import type { CellState } from '../../core/cell/state/state.ts';
import type { CellId, LogIndex } from '../../core/lib/ids.ts';
import type { Replica } from '../member/replica.ts';

/** Returns the index up to which a closed cell has sent its terms, if its log still says so. */
export function importedIndex(replica: Replica): LogIndex | undefined {
  const { closedFor, level } = replica.state;
  if (closedFor === '' || !supports(level, 'termHistory')) return undefined;
  const close = replica.lastCommand('close', replica.appliedIndex, replica.raft.snapshot.index);
  return close?.type === 'close' && close.upTo ? close.upTo : undefined;
}

/** Whether the state lacks the terms that `source` sent last. A full history may have dropped them. */
export function hasLostImport({ lineage }: CellState, source: CellId, imported: LogIndex): boolean {
  const { upTo = 0 } = lineage.terms.find(({ cell }) => cell === source) ?? {};
  const kept = lineage.terms.reduce((sum, { starts }) => sum + starts.length, 0);
  return upTo < imported && kept < TERMS_KEPT_MAX;
}
