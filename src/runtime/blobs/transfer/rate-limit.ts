/** Limits this node's total blob upload rate across all peers. */

/** The burst allowed after an idle period, expressed as time at the full rate. */
const BURST_MS = 250;

export class RateLimit {
  readonly #bytesPerMs: number;
  #freeAt = -Infinity;

  /** @param bytesPerSecond The rate limit; 0 means unlimited. */
  constructor(bytesPerSecond: number) {
    this.#bytesPerMs = bytesPerSecond / 1000;
  }

  /** The rate limit; Infinity if there is none. */
  get bytesPerMs(): number {
    return this.#bytesPerMs === 0 ? Infinity : this.#bytesPerMs;
  }

  /**
   * Charges the bytes to the limit if they may be sent now.
   * @param now Monotonic ms.
   * @returns 0 on success, or the milliseconds to wait before trying again.
   */
  take(now: number, bytes: number): number {
    if (this.#bytesPerMs === 0) return 0;
    const from = Math.max(this.#freeAt, now - BURST_MS);
    if (from > now) return from - now;
    this.#freeAt = from + bytes / this.#bytesPerMs;
    return 0;
  }

  /**
   * Adjusts the amount charged by the last `take`. A positive number charges extra bytes sent in
   * the same batch. A negative number refunds bytes saved by compression.
   */
  add(bytes: number): void {
    if (this.#bytesPerMs > 0) this.#freeAt += bytes / this.#bytesPerMs;
  }
}
