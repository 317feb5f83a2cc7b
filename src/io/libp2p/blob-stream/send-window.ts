/**
 * Limits the data in flight to what the link can carry. TCP alone would fill the buffer of the
 * slowest hop, and heartbeats would wait in it or be dropped.
 */
import {
  HARMLESS_ROUND_TRIP_MS,
  QUEUE_DELAY_MS_MAX,
  WINDOW_BYTES_MAX,
  WINDOW_BYTES_MIN,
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
    const queueDelayMs = roundTripMs - this.#roundTripMsMin;
    const isDelayed = queueDelayMs > QUEUE_DELAY_MS_MAX && roundTripMs > HARMLESS_ROUND_TRIP_MS;
    // Small files cause no backlog, but a larger window saves most of their acknowledgements.
    const isLinkFaster = burstBytes / roundTripMs > this.#bytes / QUEUE_DELAY_MS_MAX;
    if (isDelayed) this.#bytes = Math.max(WINDOW_BYTES_MIN, this.#bytes - Math.ceil(bytes / 2));
    else if (isBacklogged || isLinkFaster)
      this.#bytes = Math.min(WINDOW_BYTES_MAX, this.#bytes + bytes);
  }
}
