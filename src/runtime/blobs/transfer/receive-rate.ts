/**
 * Measures this node's blob download rate, which the planner uses to estimate how long inputs take
 * to arrive. It only observes regular fetches and sends no probes.
 */
import { RATE_RESPONSE_BYTES_MIN, RATE_SAMPLE_BYTES, RATE_WEIGHT } from '../limits.ts';

export class ReceiveRate {
  #bytesPerSecond = 0;
  /** The number of large responses in flight. */
  #answers = 0;
  /**
   * The state of the current sample. `#since` is when the link last became busy, `#busyMs` is the
   * busy time before that, and `#bytes` is the amount received.
   */
  #since = 0;
  #busyMs = 0;
  #bytes = 0;

  /** The download rate; 0 until measured. */
  get bytesPerSecond(): number {
    return Math.round(this.#bytesPerSecond);
  }

  /**
   * Whether a response of this size is measured. A small one reflects latency rather than
   * throughput.
   */
  counts(bytesMax: number): boolean {
    return bytesMax >= RATE_RESPONSE_BYTES_MIN;
  }

  /**
   * Records that a request for a large response was sent.
   * @param now The monotonic time in milliseconds.
   */
  began(now: number): void {
    if (this.#answers++ === 0) this.#since = now;
  }

  received(bytes: number, now: number): void {
    this.#bytes += bytes;
    if (this.#bytes < RATE_SAMPLE_BYTES) return;
    const busyMs = this.#busyMs + (this.#answers === 0 ? 0 : now - this.#since);
    const sample = (this.#bytes / Math.max(1, busyMs)) * 1000;
    this.#bytesPerSecond =
      this.#bytesPerSecond === 0
        ? sample
        : this.#bytesPerSecond + (sample - this.#bytesPerSecond) * RATE_WEIGHT;
    this.#since = now;
    this.#busyMs = this.#bytes = 0;
  }

  ended(now: number): void {
    if (--this.#answers === 0) this.#busyMs += now - this.#since;
  }
}
