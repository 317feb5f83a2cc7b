/** Sends a worker's `pin` requests to the leader, and repeats each until it is answered. */
import type { CellId, Fence, NodeId, SessionId } from '../../core/lib/ids.ts';
import type { WorkMessage } from '../../protocol/messages.ts';
import type { ImagePin } from '../../records/image-pin.ts';
import type { NodeContext } from '../context.ts';
import { ANY_NODE, PendingRequests } from '../rpc/pending-requests.ts';

export type PinReply = Extract<WorkMessage, { type: 'pinReply' }>;

/** Where a worker sends its requests. None can be sent while a field is '' or 0. */
export interface SessionTarget {
  readonly cell: CellId | '';
  readonly node: NodeId | '';
  readonly session: SessionId;
}

const RESEND_MS = 500;

export class PinClient extends PendingRequests<PinReply> {
  readonly #leader: () => SessionTarget;

  constructor(context: NodeContext, leader: () => SessionTarget) {
    super(context, { resendMs: RESEND_MS });
    this.#leader = leader;
  }

  /**
   * Requests the pins of a claim's images, and offers the IDs that are not ''.
   * @returns A function that withdraws the request.
   */
  ask(fence: Fence, images: readonly ImagePin[], done: (reply: PinReply) => void): () => void {
    const send = (id: number): void => {
      const { cell, node, session } = this.#leader();
      if (cell !== '' && node !== '' && session !== 0)
        this.context.sendWork(node, { type: 'pin', id, cell, session, fence, images });
    };
    return this.start({ to: [ANY_NODE], send, done: (reply) => done(reply!) });
  }
}
