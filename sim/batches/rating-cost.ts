/** Measures what the planner's ratings of nodes cost where no node is slow. */
import { Speeds } from '../../src/core/plan/batches/speeds.ts';
import type { UnevenCase } from './cases.ts';
import { ModelCluster } from './model-cluster.ts';

/** Ratings may make batches of uneven items take this much longer on average. */
export const RATING_COST_MEAN_MAX = 1.02;

/** Returns the time of the last batch as a multiple of its time without any ratings. */
export function ratingCost(uneven: UnevenCase): number {
  return lastBatchMs(uneven) / withoutRatings(() => lastBatchMs(uneven));
}

function lastBatchMs({ hosts, batches }: UnevenCase): number {
  const cluster = new ModelCluster(hosts);
  return batches.map((items) => cluster.run(items).ms).at(-1)!;
}

/** Replaces the method that rates nodes, so that the production code needs no switch. */
function withoutRatings<T>(measure: () => T): T {
  const { prototype } = Speeds;
  const rate = Object.getOwnPropertyDescriptor(prototype, 'rate')!;
  Object.defineProperty(prototype, 'rate', { ...rate, value: () => undefined });
  try {
    return measure();
  } finally {
    Object.defineProperty(prototype, 'rate', rate);
  }
}
