/**
 * Runs long work in slices and yields to the event loop between them, so that the node stays
 * responsive.
 */
import { Slice, STEPS_PER_SLICE } from '../core/lib/slice.ts';
import { paced } from './pace.ts';

/** Rejects if `work` throws. */
export async function inSlices<T>(work: (slice: Slice) => Generator<undefined, T>): Promise<T> {
  const slice = new Slice(STEPS_PER_SLICE);
  const generator = work(slice);
  for (let next = generator.next(); ; next = generator.next()) {
    if (next.done === true) return next.value;
    await paced(STEPS_PER_SLICE);
    slice.refill(STEPS_PER_SLICE);
  }
}
