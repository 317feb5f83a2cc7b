/** A bounded FIFO queue of the messages for one peer on one channel, consumed frame by frame. */
import {
  FRAME_BATCH_BYTES,
  FRAME_MESSAGES_MAX,
  LENGTH_BYTES,
  QUEUE_MESSAGES_MAX,
} from '../limits.ts';
import { encodeFrame } from './frame.ts';

export class SendQueue {
  readonly #bytesMax: number;
  #messages: Uint8Array[] = [];
  /**
   * The index of the first unsent message. The array is compacted when it is empty or half
   * consumed.
   */
  #first = 0;
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get isEmpty(): boolean {
    return this.#first === this.#messages.length;
  }

  /** @returns False if the queue is full and the message was not added. */
  push(message: Uint8Array): boolean {
    if (
      this.#bytes + message.byteLength > this.#bytesMax ||
      this.#messages.length - this.#first >= QUEUE_MESSAGES_MAX
    )
      return false;
    this.#messages.push(message);
    this.#bytes += message.byteLength;
    return true;
  }

  /**
   * Returns a frame of up to FRAME_BATCH_BYTES of queued messages, or undefined if there are none.
   * A larger message gets its own frame.
   */
  takeFrame(): Uint8Array | undefined {
    if (this.isEmpty) return undefined;
    let end = this.#first;
    let frameBytes = 0;
    while (end < this.#messages.length && end - this.#first < FRAME_MESSAGES_MAX) {
      const bytes = LENGTH_BYTES + this.#messages[end]!.byteLength;
      if (end > this.#first && frameBytes + bytes > FRAME_BATCH_BYTES) break;
      frameBytes += bytes;
      end++;
    }
    const taken = this.#messages.slice(this.#first, end);
    this.#bytes -= frameBytes - taken.length * LENGTH_BYTES;
    this.#first = end;
    if (this.isEmpty) this.clear();
    else if (this.#first > this.#messages.length / 2) {
      this.#messages = this.#messages.slice(this.#first);
      this.#first = 0;
    }
    return encodeFrame(taken);
  }

  clear(): void {
    this.#messages = [];
    this.#first = 0;
    this.#bytes = 0;
  }
}
