/**
 * Limits the data in flight to what the link can carry. TCP alone would fill the buffer of the
 * slowest hop, and heartbeats would wait in it or be dropped.
 */
import {
  QUEUE_DELAY_MS_MAX,
  WINDOW_BYTES_MAX,
  WINDOW_BYTES_MIN,
  WINDOW_UNPROVEN_BYTES_MAX,
} from './limits.ts';

export interface Acknowledgement {
  readonly bytes: number;
  readonly roundTripMs: number;
  /** How many bytes were written together with the check, and so arrived within its round trip. */
  readonly burstBytes: number;
  /** Whether more data is waiting for the window. */
  readonly isBacklogged: boolean;
}

export class SendWindow {
  #bytes = WINDOW_BYTES_MIN;
  #roundTripMsMin = Infinity;

  get bytes(): number {
    return this.#bytes;
  }

  /** Over one round trip, the window at most doubles or halves. */
  adjust({ bytes, roundTripMs, burstBytes, isBacklogged }: Acknowledgement): void {
    this.#roundTripMsMin = Math.min(this.#roundTripMsMin, roundTripMs);
    const isDelayed = roundTripMs - this.#roundTripMsMin > QUEUE_DELAY_MS_MAX;
    const isLinkFaster = burstBytes / roundTripMs > this.#bytes / QUEUE_DELAY_MS_MAX;
    if (isDelayed) this.#bytes = Math.max(WINDOW_BYTES_MIN, this.#bytes - Math.ceil(bytes / 2));
    else if (isBacklogged) this.#grow(bytes, WINDOW_BYTES_MAX);
    else if (isLinkFaster) this.#grow(bytes, WINDOW_UNPROVEN_BYTES_MAX);
  }

  #grow(bytes: number, bytesMax: number): void {
    if (this.#bytes < bytesMax) this.#bytes = Math.min(bytesMax, this.#bytes + bytes);
  }
}
