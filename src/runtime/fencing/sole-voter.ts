/**
 * How much longer a cell's only voter keeps its exclusive modules during a stall. No other node can
 * become the leader of its cell, and it never expires its own session.
 */
import { mutant } from '../../core/lib/mutants.ts';
import type { NodeContext } from '../context.ts';
import { baseStalledMs } from '../init.ts';
import type { Replica } from '../member/replica.ts';
import { offlineNodes } from '../../core/cell/rules/joined-nodes.ts';

/** Returns the time to add to this node's lease: 0 if it does not have the only vote. */
export function soleVoterMs({ init, timing }: NodeContext, replica: Replica | undefined): number {
  if (replica?.hasOnlyVote !== true || mutant(init, 'sole-voter-fences')) return 0;
  // The merge target takes over the runs as soon as this cell has closed.
  const { lineage, closedFor } = replica.state;
  if (lineage.mergingInto !== '' || closedFor !== '') return 0;
  // A standby takes over after the quorum timeout. If this process hangs for that long, a user may
  // take the node for dead, and confirm that it is off.
  return mayHaveStandby(replica) ? baseStalledMs(timing) : Infinity;
}

/** A standby that was lost leaves the configuration, but keeps its log and can still take over. */
function mayHaveStandby({ self, config, state }: Replica): boolean {
  if (config.standbys.length > 0) return true;
  for (const { member } of state.sessions.values())
    if (member !== '' && member !== self) return true;
  const hasOffline = state.tables.nodes.rows.size > 1;
  return (
    hasOffline && offlineNodes(state).some(({ stopped, asleep }) => !stopped && asleep !== true)
  );
}
