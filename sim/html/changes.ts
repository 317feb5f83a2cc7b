/**
 * A bounded list of changes. When it is full, the oldest changes are dropped and only their last
 * value per key is kept. The end of the simulation, where any violation is, can therefore always be
 * replayed.
 */

export class Changes<T extends readonly [time: number, ...rest: unknown[]]> {
  #list: T[] = [];
  #dropped = 0;
  readonly #max: number;
  readonly #keyOf: ((change: T) => string | number) | undefined;
  readonly #base = new Map<string | number, T>();

  /**
   * @param keyOf Identifies the item that a change applies to. Without it, dropped changes are
   * simply lost.
   */
  constructor(max: number, keyOf?: (change: T) => string | number) {
    this.#max = max;
    this.#keyOf = keyOf;
  }

  push(change: T): void {
    this.#list.push(change);
    if (this.#list.length > this.#max) this.#drop(Math.ceil(this.#max / 4));
  }

  get dropped(): number {
    return this.#dropped;
  }

  /** The time from which the list is complete, or 0 if nothing was dropped. */
  get completeFrom(): number {
    return this.#dropped === 0 ? 0 : (this.#list[0]?.[0] ?? 0);
  }

  /**
   * Returns each item's value at `fromMs`, stamped with that time, followed by all later changes.
   */
  since(fromMs: number): T[] {
    let first = 0;
    while (first < this.#list.length && (this.#list[first] as T)[0] < fromMs) first += 1;
    this.#fold(this.#list.slice(0, first));
    const base = [...this.#base.values()].map(([, ...rest]) => [fromMs, ...rest] as unknown as T);
    return [...base, ...this.#list.slice(first)];
  }

  #drop(count: number): void {
    this.#fold(this.#list.slice(0, count));
    this.#list = this.#list.slice(count);
    this.#dropped += count;
  }

  #fold(changes: readonly T[]): void {
    if (this.#keyOf === undefined) return;
    for (const change of changes) this.#base.set(this.#keyOf(change), change);
  }
}
