/**
 * Draws clusters of unequal hosts, and batches of files for them.
 */
import { Prng } from '../kernel/prng.ts';

export interface BatchHost {
  readonly slots: number;
  readonly slowness: number;
  readonly upMbit: number;
  readonly downMbit: number;
}

export interface BatchItem {
  readonly bytes: number;
  readonly resultBytes: number;
  /** The duration on a host whose slowness is 1. */
  readonly workMs: number;
}

export interface BatchCase {
  /** The user submits the batch on the first host, and reads the results there. */
  readonly hosts: readonly BatchHost[];
  readonly items: readonly BatchItem[];
}

/** @param scale Multiplies both the files and the links, which leaves the times as they are. */
export function drawCase(seed: string, scale = 1): BatchCase {
  const random = new Prng(seed);
  const hosts = Array.from({ length: random.pick([3, 3, 4, 5]) }, (): BatchHost => {
    const downMbit = scale * random.pick([20, 50, 100, 300, 1000, 1000, 1000]);
    return {
      slots: random.pick([1, 2, 2, 4]),
      slowness: random.pick([1, 1, 1, 1.5, 3, 10]),
      upMbit: downMbit / random.pick([1, 1, 1, 2]),
      downMbit,
    };
  });
  const meanBytes = scale * random.pick([3_000_000, 5_000_000]);
  const meanMs = random.pick([300, 1000, 2000, 6000]);
  const resultShare = random.pick([0.01, 0.5, 0.5, 1.2]);
  const spread = random.pick([0, 0.2, 0.6]);
  const outlierRate = random.pick([0, 0, 0.05]);
  const items = Array.from({ length: random.pick([12, 24, 40]) }, (): BatchItem => {
    const size = random.chance(outlierRate) ? 6 : random.between(1 - spread, 1 + spread);
    return {
      bytes: Math.round(size * meanBytes),
      resultBytes: Math.round(size * meanBytes * resultShare),
      workMs: size * meanMs * random.between(0.9, 1.1),
    };
  });
  return { hosts, items };
}

/** Two batches of one command on equal hosts, whose items differ in ways that no size shows. */
export interface UnevenCase {
  readonly hosts: readonly BatchHost[];
  readonly batches: readonly (readonly BatchItem[])[];
}

/** Draws the work of an item, as a multiple of the usual. */
const WORK_SHAPES: readonly ((random: Prng) => number)[] = [
  // A few items are much longer than the rest, as in a test suite.
  (random) => (random.chance(0.1) ? random.between(5, 30) : random.between(0.9, 1.1)),
  // The items are of two kinds, as in a sweep over two models.
  (random) => random.pick([1, 1, 4]) * random.between(0.9, 1.1),
  (random) => random.between(0.2, 2),
];

/** @param hasFiles Whether each item has a file. The files are of similar sizes. */
export function drawUnevenCase(seed: string, hasFiles: boolean): UnevenCase {
  const random = new Prng(seed);
  const host = { slots: random.pick([1, 1, 2, 4]), slowness: 1, upMbit: 1000, downMbit: 1000 };
  const hosts = Array.from({ length: random.pick([2, 2, 3, 4]) }, () => host);
  const meanMs = random.pick([1000, 3000, 6000]);
  const meanBytes = random.pick([4000, 3_000_000]);
  const drawWork = random.pick(WORK_SHAPES);
  const length = random.pick([6, 12, 24, 40]);
  const drawItem = (): BatchItem => {
    const bytes = Math.round(meanBytes * random.between(0.8, 1.2));
    return { bytes: hasFiles ? bytes : 0, resultBytes: 100, workMs: meanMs * drawWork(random) };
  };
  const first = Array.from({ length }, drawItem);
  // People repeat a batch as well as run new items.
  return { hosts, batches: [first, random.chance(0.3) ? first : Array.from({ length }, drawItem)] };
}
