import { offlineNodes } from '../../../core/cell/rules/joined-nodes.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import type { NodeId } from '../../../core/lib/ids.ts';
import type { NodeContext } from '../../../runtime/context.ts';

/**
 * Returns the nodes that seem offline only because they refuse this side's cluster key, if they are
 * at least as many as this side. Nodes that this one left out of a key rotation do not count.
 */
export function refusingNodes(context: NodeContext, state: CellState): NodeId[] {
  const online = state.sessions.size;
  if (state.tables.nodes.rows.size < 2 * online) return [];
  const { isRejectedBy, leftOutAt } = context.ports;
  const refusing = offlineNodes(state).filter(
    ({ nodeId, name }) => isRejectedBy?.(nodeId) === true && leftOutAt?.(name) === undefined,
  );
  return refusing.length < online ? [] : refusing.map(({ nodeId }) => nodeId);
}
