/** Forwards a client request to a cell's leader, split into as many messages as needed. */
import type { NodeId } from '../../core/lib/ids.ts';
import type { WorkMessage } from '../../protocol/messages.ts';
import type { NodeContext } from '../context.ts';
import { sliceCount, sliceOf, type Transfer } from '../paced-sender.ts';

export function forward(
  context: NodeContext,
  node: NodeId,
  message: Omit<Extract<WorkMessage, { type: 'forward' }>, 'part' | 'parts' | 'bytes' | 'type'>,
  bytes: Uint8Array,
): Transfer {
  const parts = sliceCount(bytes);
  return context.paced.send(node, {
    parts,
    message: (part) => ({ type: 'forward', ...message, part, parts, bytes: sliceOf(bytes, part) }),
  });
}
