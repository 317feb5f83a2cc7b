import { absentNodes } from '../../core/cell/rules/diverged-cells.ts';
import type { CellState } from '../../core/cell/state/state.ts';
import type { NodeId } from '../../core/lib/ids.ts';
import type { NodeContext } from '../context.ts';

/**
 * Returns the nodes that this cell continued without, although they are running and only refuse its
 * key. A node that this one left out of a key rotation does not count.
 */
export function refusingNodes(context: NodeContext, state: CellState): NodeId[] {
  if (state.lineage.divergedCells.size === 0) return [];
  const { isRejectedBy, leftOutAt } = context.ports;
  return absentNodes(state).filter(
    (node) => isRejectedBy?.(node) === true && leftOutAt?.(context.nameOf(node)) === undefined,
  );
}
