/** Orders the best queues of several buckets. */
import { frontBefore } from '../gpus/hold.ts';
import { pathBefore, type Bucket, type Queue, type UserRank } from '../queues.ts';
import { compareRanks } from './ranks.ts';

/** A bucket, its best queue, and the rank of that queue's user when the queue was chosen. */
export interface Front {
  readonly bucket: Bucket;
  queue: Queue;
  rank: UserRank;
}

type Before<T> = (a: T, b: T) => boolean;

/** @param queue A queue that is in a bucket. */
export function frontOf(queue: Queue): Front {
  const { bucket, rank } = queue.group!;
  return { bucket, queue, rank };
}

/** Replaces the queue of a front with the current best queue of its bucket. */
export function advanceFront(front: Front, queue: Queue): void {
  front.queue = queue;
  front.rank = queue.group!.rank;
}

/** Returns the order of these fronts: by user if they have several, and then by `before`. */
export function userOrder(fronts: readonly Front[], before: Before<Queue>): Before<Front> {
  const isShared = fronts.some(
    ({ bucket, queue }) => bucket.users.size > 1 || queue.run.user !== fronts[0]!.queue.run.user,
  );
  if (!isShared) return (a, b) => before(a.queue, b.queue);
  return (a, b) => {
    const order = compareRanks(a.rank, b.rank);
    return order === 0 ? before(a.queue, b.queue) : order < 0;
  };
}

/** Returns the order in which these fronts get free capacity. */
export function slotOrder(fronts: readonly Front[]): Before<Front> {
  return userOrder(fronts, agingMatters(fronts) ? frontBefore : pathBefore);
}

/**
 * Whether the queues compete across runs or priorities, or for GPUs. Otherwise they all serve one
 * run, and aging would only start its short paths before its long ones.
 */
function agingMatters(fronts: readonly Front[]): boolean {
  return fronts.some(({ bucket, queue }) => {
    const { run, priority } = fronts[0]!.queue;
    if (bucket.users.size > 1 || queue.group!.lines.size > 1 || queue.line!.queues.size > 1)
      return true;
    return bucket.requirement.usesGpus || queue.run !== run || queue.priority !== priority;
  });
}
