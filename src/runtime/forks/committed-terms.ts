/** Reads the terms of a member's committed entries, and compares them with a leader's snapshot. */
import { findFork } from '../../core/cell/merge/fork.ts';
import { knownTerms } from '../../core/cell/state/lineage/lineage.ts';
import { replaceTerms, type TermHistory } from '../../core/cell/state/lineage/term-history.ts';
import type { CellState } from '../../core/cell/state/state.ts';
import type { NodeId } from '../../core/lib/ids.ts';
import { mutant } from '../../core/lib/mutants.ts';
import { soleVoterOf } from '../../core/raft/config.ts';
import type { SnapshotMeta } from '../../core/raft/types.ts';
import type { NodeContext } from '../context.ts';
import type { Replica } from '../member/replica.ts';

/**
 * Returns the terms in the state, and adds those that only the log has. A restarted member has not
 * applied its log yet, and a stored state may lack its early terms.
 */
export function committedTerms({ cell, state, raft }: Replica): TermHistory {
  const history = knownTerms(state);
  const own = history.find((terms) => terms.cell === cell);
  const firstInLog = raft.snapshot.index + 1;
  const from = own !== undefined && own.starts[0]!.index <= firstInLog ? own.upTo + 1 : firstInLog;
  const first = Math.max(from, raft.firstIndex);
  if (first > raft.keptIndex) return history;
  const starts = own?.upTo === first - 1 ? [...own.starts] : [];
  // This runs during a failover, so it visits only the first entry of each term.
  for (let index = first; index <= raft.keptIndex;) {
    const term = raft.termAt(index)!;
    if (starts.at(-1)?.term !== term)
      starts.push({ index, term, soleVoter: soleVoterOf(raft.configAt(index)) });
    index = raft.lastWithTermAtMost(raft.keptIndex, term) + 1;
  }
  replaceTerms(history, { cell, starts, upTo: raft.keptIndex });
  return history;
}

/** Whether installing a leader's snapshot would discard entries that are committed here. */
export function lacksCommittedEntries(
  { self, init }: NodeContext,
  replica: Replica,
  snapshot: { readonly from: NodeId; readonly meta: SnapshotMeta; readonly state: CellState },
): boolean {
  if (mutant(init, 'snapshot-unchecked')) return false;
  const { from, meta, state } = snapshot;
  const own = { node: self, history: committedTerms(replica) };
  const fork = findFork(own, { node: from, history: state.lineage.terms });
  return fork !== undefined || replica.raft.isContradictedBy(meta);
}
