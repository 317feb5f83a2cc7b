/**
 * Measures the speed of the link to one peer from the rate at which its send queue drains. The
 * speed cannot be measured while the queue is empty.
 */
import {
  LINK_RATE_TTL_MS,
  LINK_SAMPLE_BYTES,
  LINK_SAMPLE_MS,
  LINK_BACKLOG_BYTES_MIN,
} from '../limits.ts';

export class LinkRate {
  #bytesPerMs = 0;
  #measuredAt = -Infinity;
  /** The start time of the current sample. `#stood` is the queue size at that time. */
  #since = 0;
  #stood = 0;
  #sent = 0;

  sent(bytes: number): void {
    this.#sent += bytes;
  }

  /**
   * Samples the queue. Call this before sending more.
   * @param queued The bytes in the queue.
   * @param now Monotonic ms.
   */
  look(queued: number, now: number): void {
    const taken = this.#stood + this.#sent - queued;
    const tookMs = now - this.#since;
    // The queue is short now or was short when the sample began, so the link may have been idle in
    // between. Restart the sample.
    if (this.#stood < LINK_BACKLOG_BYTES_MIN || queued < LINK_BACKLOG_BYTES_MIN)
      return this.#begin(queued, now);
    if (tookMs < LINK_SAMPLE_MS || taken < LINK_SAMPLE_BYTES) return;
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

  /** Returns the link speed, or Infinity if it is unknown or the measurement has expired. */
  bytesPerMs(now: number): number {
    if (this.#bytesPerMs > 0 && now - this.#measuredAt > LINK_RATE_TTL_MS) this.#bytesPerMs = 0;
    return this.#bytesPerMs === 0 ? Infinity : this.#bytesPerMs;
  }
}
