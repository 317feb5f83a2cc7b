/** The largest of the values that were added in the current and the previous period. */
export class RecentMaximum {
  readonly #periodMs: number;
  #startedAt = -Infinity;
  #previous = 0;
  #current = 0;

  constructor(periodMs: number) {
    this.#periodMs = periodMs;
  }

  get value(): number {
    return Math.max(this.#previous, this.#current);
  }

  add(now: number, value: number): void {
    if (now - this.#startedAt >= this.#periodMs) {
      this.#startedAt = now;
      this.#previous = this.#current;
      this.#current = 0;
    }
    this.#current = Math.max(this.#current, value);
  }
}
