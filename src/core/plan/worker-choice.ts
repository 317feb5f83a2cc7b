/** Chooses the module for one poll of an HTTP worker. */
import type { Requirement } from '../cell/spec/matching.ts';
import type { CellState, ModuleRecord } from '../cell/state/state.ts';
import { frontBefore } from './gpus/hold.ts';
import type { Bucket } from './queues.ts';
import type { DeferredModule, ReadyModules } from './ready.ts';
import { frontOf, userOrder, type Front } from './users/fronts.ts';

/** The most modules that one poll passes over because its worker must not get them. */
const SKIPPED_MAX = 1000;

export interface WorkerOffer {
  /** Whether the worker meets a requirement, and has capacity for it. */
  readonly fits: (requirement: Requirement) => boolean;
  /** Whether the worker must not get this particular module. */
  readonly isBarred: (module: ModuleRecord) => boolean;
}

/**
 * Removes the best module that the worker can take from the ready queues, and returns it.
 * @param isOpen Whether the limits of a bucket admit a claim.
 */
export function takeForWorker(
  state: CellState,
  now: number,
  ready: ReadyModules,
  offer: WorkerOffer,
  isOpen: (bucket: Bucket) => boolean,
): ModuleRecord | undefined {
  const buckets = [...ready.buckets(state, now)].filter(
    (bucket) =>
      bucket.requirement.workerType !== '' && offer.fits(bucket.requirement) && isOpen(bucket),
  );
  const skipped: DeferredModule[] = [];
  const fronts: Front[] = [];
  for (const bucket of buckets) {
    let queue = ready.head(state, bucket, now);
    while (queue !== undefined && offer.isBarred(queue.modules.peek()!)) {
      skipped.push(ready.setAside(queue, now));
      queue = skipped.length < SKIPPED_MAX ? ready.head(state, bucket, now) : undefined;
    }
    if (queue !== undefined) fronts.push(frontOf(queue));
  }
  const before = userOrder(fronts, frontBefore);
  const best = fronts.reduce<Front | undefined>(
    (first, front) => (first === undefined || before(front, first) ? front : first),
    undefined,
  )?.queue;
  const module = best?.modules.peek();
  if (best !== undefined) ready.take(state, best, state.workerSession, now);
  for (const aside of skipped) ready.bringBack(aside, now);
  return module;
}
