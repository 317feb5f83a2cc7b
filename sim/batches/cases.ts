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
