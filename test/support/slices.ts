/** Runs sliced work with a small budget, to test that it yields and still has the same result. */
import { Slice } from '../../src/core/lib/slice.ts';

const STEPS = 1000;

export function inSmallSlices<T>(work: (slice: Slice) => Generator<undefined, T>): {
  readonly result: T;
  readonly slices: number;
} {
  const slice = new Slice(STEPS);
  const generator = work(slice);
  for (let slices = 1; ; slices++) {
    const next = generator.next();
    if (next.done === true) return { result: next.value, slices };
    slice.refill(STEPS);
  }
}
