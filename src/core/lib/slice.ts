/**
 * Splits long computations into slices. The budget is counted in steps instead of time, because the
 * core has no clock and the same events must produce the same plan everywhere.
 */

/** Steps per slice. A step is one visit to a module or a dependency, about 20 to 100 ns. */
export const STEPS_PER_SLICE = 20_000;
/** Steps take no account of a slow or throttled CPU, so callers with a clock also yield after this long. */
export const TURN_MS_MAX = 25;

export class Slice {
  #left: number;

  constructor(steps: number) {
    this.#left = steps;
  }

  /** Starts a new slice with a budget of `steps`. */
  refill(steps: number): void {
    this.#left = steps;
  }

  /**
   * Deducts steps from the budget, before or after they are taken.
   * @returns true if the slice is used up and the caller should yield.
   */
  spent(steps: number): boolean {
    this.#left -= steps;
    return this.#left <= 0;
  }

  get over(): boolean {
    return this.#left <= 0;
  }
}

/** Runs a sliced computation to completion without yielding and returns its result. */
export function runToCompletion<T>(work: (slice: Slice) => Generator<undefined, T>): T {
  const generator = work(new Slice(Infinity));
  for (let next = generator.next(); ; next = generator.next())
    if (next.done === true) return next.value;
}

/** Like `list.map`, where each item costs `steps`. */
export function* mapInSlices<T, Mapped>(
  list: readonly T[],
  make: (item: T, index: number) => Mapped,
  steps: number,
  slice: Slice,
): Generator<undefined, Mapped[]> {
  const mapped: Mapped[] = [];
  for (let index = 0; index < list.length; index++) {
    mapped.push(make(list[index]!, index));
    if (slice.spent(steps)) yield undefined;
  }
  return mapped;
}
