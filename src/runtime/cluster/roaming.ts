/** Recognises nodes that run with `--roaming`. See docs/cluster/remote-machines.md. */
import { joinedNode } from '../../core/cell/rules/joined-nodes.ts';
import type { CellState } from '../../core/cell/state/state.ts';
import type { NodeId } from '../../core/lib/ids.ts';
import type { KnownNode } from './beacons.ts';

/**
 * Whether another node is roaming. Its last beacon takes precedence, because the state may record
 * an earlier setting.
 */
export function isRoaming(state: CellState, node: NodeId, known: KnownNode | undefined): boolean {
  const session = state.sessions.get(state.sessionOfNode.get(node) ?? 0);
  const record = known?.beacon.capabilities ?? session?.capabilities ?? joinedNode(state, node);
  return record?.roaming === true;
}
