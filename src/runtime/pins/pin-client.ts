/** Sends a worker's `pin` requests to the leader, and repeats each until it is answered. */
import type { CellId, Fence, NodeId, SessionId } from '../../core/lib/ids.ts';
import type { Timer } from '../../ports/clock.ts';
import type { WorkMessage } from '../../protocol/messages.ts';
import type { ImagePin } from '../../records/image-pin.ts';
import type { NodeContext } from '../context.ts';

export type PinReply = Extract<WorkMessage, { type: 'pinReply' }>;

/** Where a worker sends its requests. None can be sent while a field is '' or 0. */
export interface SessionTarget {
  readonly cell: CellId | '';
  readonly node: NodeId | '';
  readonly session: SessionId;
}

const RESEND_MS = 500;

export class PinClient {
  readonly #context: NodeContext;
  readonly #leader: () => SessionTarget;
  readonly #waiting = new Map<number, (reply: PinReply) => void>();
  /** The ID of the last request. It is drawn on first use. */
  #id: number | undefined;

  constructor(context: NodeContext, leader: () => SessionTarget) {
    this.#context = context;
    this.#leader = leader;
  }

  /**
   * Requests the pins of a claim's images, and offers the IDs that are not ''.
   * @returns A function that withdraws the request.
   */
  ask(fence: Fence, images: readonly ImagePin[], done: (reply: PinReply) => void): () => void {
    const id = (this.#id = (this.#id ?? this.#context.firstId()) + 1);
    let timer: Timer;
    const send = (): void => {
      const { cell, node, session } = this.#leader();
      if (cell !== '' && node !== '' && session !== 0)
        this.#context.sendWork(node, { type: 'pin', id, cell, session, fence, images });
      timer = this.#context.after(RESEND_MS, send);
    };
    const withdraw = (): void => {
      timer.cancel();
      this.#waiting.delete(id);
    };
    this.#waiting.set(id, (reply) => {
      withdraw();
      done(reply);
    });
    send();
    return withdraw;
  }

  receive(reply: PinReply): void {
    this.#waiting.get(reply.id)?.(reply);
  }
}
