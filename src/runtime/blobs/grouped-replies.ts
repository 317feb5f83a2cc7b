/**
 * Collects the confirmations for the blobs of one result, so that they travel in one frame. The
 * requester can do nothing before it has the last one.
 */
import type { NodeId } from '../../core/lib/ids.ts';
import type { Timer } from '../../ports/clock.ts';
import type { BlobMessage } from '../../protocol/blobs/blob-codec.ts';
import type { NodeContext } from '../context.ts';
import { COPY_REPLY_HOLD_MS } from './limits.ts';

type Kept = Extract<BlobMessage, { type: 'kept' }>;

export class GroupedReplies {
  readonly #context: NodeContext;
  readonly #to: NodeId;
  readonly #held: Kept[] = [];
  #outstanding: number;
  #timer: Timer | undefined;

  constructor(context: NodeContext, to: NodeId, count: number) {
    this.#context = context;
    this.#to = to;
    this.#outstanding = count;
  }

  /** Adds the reply for one blob. Anything but a confirmation is sent at once. */
  add(reply: Kept): void {
    this.#held.push(reply);
    this.#outstanding--;
    if (this.#outstanding === 0 || reply.state !== 'whole') this.#send();
    else this.#timer ??= this.#context.after(COPY_REPLY_HOLD_MS, () => this.#send());
  }

  #send(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    for (const reply of this.#held.splice(0)) this.#context.sendBlob(this.#to, reply);
  }
}
