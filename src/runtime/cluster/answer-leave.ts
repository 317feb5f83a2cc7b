/** The leader's side of a departure. It has the node's last copies copied, and then releases it. */
import type { NodeId } from '../../core/lib/ids.ts';
import type { WorkMessage } from '../../protocol/messages.ts';
import type { CellHost } from '../cell-host.ts';
import type { NodeContext } from '../context.ts';

/**
 * A node that does not lead the sender's cell only names the leader.
 * @param leaderNode Returns the node that this one takes for the leader.
 */
export function answerLeave(
  context: NodeContext,
  { leader, autopilot, cell }: CellHost,
  leaderNode: () => NodeId | '',
  from: NodeId,
  request: Extract<WorkMessage, { type: 'leave' }>,
): void {
  if (request.node !== from) return;
  const isLeader = leader !== undefined && autopilot !== undefined && request.cell === cell;
  const lastCopies = isLeader ? leader.handOver(from, autopilot.isClosing()) : 0;
  const isHandedOver = isLeader && lastCopies === 0 && leader.canConfirmHandOver(from);
  const done = isLeader && (lastCopies === 0 || !request.handOver) && autopilot.release(from);
  context.sendWork(from, {
    type: 'leaveReply',
    id: request.id,
    done,
    lastCopies,
    hint: { cell: request.cell, node: leaderNode(), addresses: [] },
    ...(isHandedOver && { isHandedOver }),
  });
}
