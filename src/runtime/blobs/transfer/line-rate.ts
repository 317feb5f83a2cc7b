/**
 * Measures how fast the line to one peer is: by how much the queue shrinks while bytes wait in it.
 * A line without a queue says nothing about its speed.
 */
import {
  LINE_KNOWN_MS,
  LINE_SAMPLE_BYTES,
  LINE_SAMPLE_MS,
  LINE_STANDING_BYTES,
} from '../limits.ts';

export class LineRate {
  #bytesPerMs = 0;
  #measuredAt = -Infinity;
  /** Begin of the present measurement, and how many bytes were in the queue then. */
  #since = 0;
  #stood = 0;
  #sent = 0;

  sent(bytes: number): void {
    this.#sent += bytes;
  }

  /**
   * To be called before more is sent. @param queued bytes in the queue. @param now monotonic ms.
   */
  look(queued: number, now: number): void {
    const taken = this.#stood + this.#sent - queued;
    const tookMs = now - this.#since;
    // The queue may have been empty in between, so the measurement begins anew.
    if (this.#stood < LINE_STANDING_BYTES || queued < LINE_STANDING_BYTES)
      return this.#begin(queued, now);
    if (tookMs < LINE_SAMPLE_MS || taken < LINE_SAMPLE_BYTES) return;
    const sample = taken / tookMs;
    this.#bytesPerMs = this.#bytesPerMs === 0 ? sample : (this.#bytesPerMs + sample) / 2;
    this.#measuredAt = now;
    this.#begin(queued, now);
  }

  #begin(queued: number, now: number): void {
    this.#since = now;
    this.#stood = queued;
    this.#sent = 0;
  }

  /** Speed of the line; Infinity when it is not known, or was measured too long ago. */
  bytesPerMs(now: number): number {
    if (this.#bytesPerMs > 0 && now - this.#measuredAt > LINE_KNOWN_MS) this.#bytesPerMs = 0;
    return this.#bytesPerMs === 0 ? Infinity : this.#bytesPerMs;
  }
}
