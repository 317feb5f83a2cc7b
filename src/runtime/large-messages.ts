/**
 * Splits work messages that exceed the transport's limit, and reassembles them. A claim that gathers
 * the outputs of many items can be that large, and so can a result that lists many files.
 */
import type { NodeId } from '../core/lib/ids.ts';
import { LARGE_MESSAGE_BYTES_MAX } from '../protocol/limits.ts';
import type { WorkMessage } from '../protocol/messages.ts';
import { Assembler } from './client/assembler.ts';
import { sliceCount, sliceOf, type PacedSender, type Payload } from './paced-sender.ts';
import type { Routine } from './routine.ts';

/** The combined size of all incomplete messages. The sender of one that is dropped resends it. */
const INCOMPLETE_BYTES_MAX = 4 * LARGE_MESSAGE_BYTES_MAX;
/** An incomplete message is dropped if no part arrives for one to two of these intervals. */
const IDLE_MS = 30_000;

type MessagePart = Extract<WorkMessage, { type: 'messagePart' }>;

/** The part of `NodeContext` that is used here. */
interface Context {
  readonly paced: PacedSender;
  routine(intervalMs: () => number, work: () => boolean): Routine;
}

export class LargeMessages {
  readonly #context: Context;
  readonly #assembler = new Assembler(LARGE_MESSAGE_BYTES_MAX, INCOMPLETE_BYTES_MAX);
  #expiry: Routine | undefined;
  #id = 0;
  /** The number of messages that are being sent to each node. */
  readonly #sending = new Map<NodeId, number>();

  constructor(context: Context) {
    this.#context = context;
  }

  /**
   * Sends an encoded message to another node. Later messages may overtake it.
   * @param isWanted Checked before each part. The receiver drops a message that lacks a part.
   * @returns false if the message is already known to be lost.
   */
  send(
    to: NodeId,
    bytes: Uint8Array,
    { isWanted, ended }: { isWanted?: () => boolean; ended?: Payload['ended'] } = {},
  ): boolean {
    const [id, parts] = [++this.#id, sliceCount(bytes)];
    this.#count(to, 1);
    const transfer = this.#context.paced.send(to, {
      parts,
      message: (part) =>
        isWanted?.() === false
          ? undefined
          : { type: 'messagePart', id, part, parts, bytes: sliceOf(bytes, part) },
      ended: (isSent) => {
        this.#count(to, -1);
        ended?.(isSent);
      },
    });
    return transfer.state !== 'lost';
  }

  isSending(to: NodeId): boolean {
    return this.#sending.has(to);
  }

  /** Adds a part. Returns the encoded message after its last part. */
  receive(from: NodeId, { id, part, parts, bytes }: MessagePart): Uint8Array | undefined {
    this.#expiry ??= this.#context.routine(
      () => IDLE_MS,
      () => this.#assembler.dropIdle() > 0,
    );
    this.#expiry.wake();
    return this.#assembler.add(`${from} ${id}`, part, parts, bytes);
  }

  #count(to: NodeId, change: number): void {
    const count = (this.#sending.get(to) ?? 0) + change;
    if (count === 0) this.#sending.delete(to);
    else this.#sending.set(to, count);
  }
}
