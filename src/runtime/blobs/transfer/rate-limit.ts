/** Limits how many bytes of blobs this node sends in a second, to all peers together. */

/** How much may be sent at once after a pause, as time at the full rate. */
const BURST_MS = 250;

export class RateLimit {
  readonly #bytesPerMs: number;
  #freeAt = -Infinity;

  /** @param bytesPerSecond 0 = no limit. */
  constructor(bytesPerSecond: number) {
    this.#bytesPerMs = bytesPerSecond / 1000;
  }

  /** The limit; Infinity when there is none. */
  get bytesPerMs(): number {
    return this.#bytesPerMs === 0 ? Infinity : this.#bytesPerMs;
  }

  /**
   * Counts the bytes if they may be sent now.
   * @param now monotonic ms.
   * @returns 0, or how long to wait before asking again, ms.
   */
  take(now: number, bytes: number): number {
    if (this.#bytesPerMs === 0) return 0;
    const from = Math.max(this.#freeAt, now - BURST_MS);
    if (from > now) return from - now;
    this.#freeAt = from + bytes / this.#bytesPerMs;
    return 0;
  }

  /**
   * Counts further bytes that are sent with those just taken. A negative number takes some back,
   * after compression.
   */
  add(bytes: number): void {
    if (this.#bytesPerMs > 0) this.#freeAt += bytes / this.#bytesPerMs;
  }
}
