/**
 * Queues of ready modules. Each combination of requirement and limits has its own bucket, so
 * modules that fit no node or wait for a limit do not block others. A bucket holds one queue per
 * run and priority, grouped by user, best first.
 */
import type { Requirement } from '../cell/spec/matching.ts';
import { specOf } from '../cell/state/accessors.ts';
import { modulePolicy, runPolicy } from '../cell/spec/policy.ts';
import { limitsOf } from '../cell/state/permits.ts';
import type { ModuleRecord, RunRecord } from '../cell/state/state.ts';
import type { Limit } from '../cell/spec/types.ts';
import { Heap } from '../lib/collections/heap.ts';
import { IndexedHeap, type Positioned } from '../lib/collections/indexed-heap.ts';
import { levelOf, OVERDUE } from './aging.ts';
import type { RunChange } from './unapplied.ts';
import { kindOf } from './users/held-times.ts';
import type { PlannedUser } from './users/planned-users.ts';
import { groupBefore, newCounts, rankOf, type UserQueues } from './users/user-queues.ts';

export interface Bucket {
  readonly key: string;
  readonly requirement: Requirement;
  readonly limits: readonly Limit[];
  /** What the modules compete for besides slots (`kindOf`). */
  readonly kind: string;
  readonly users: IndexedHeap<UserQueues>;
}

/**
 * A queue of ready modules that share a run, a priority, a requirement and limits. The module with
 * the longest remaining path comes first.
 */
export interface Queue extends Positioned {
  readonly key: string;
  readonly run: PlannedRun;
  readonly priority: number;
  /** Entries for modules that are no longer ready are dropped lazily, when they reach the top. */
  readonly modules: Heap<ModuleRecord>;
  /** The queue's place in its bucket, or undefined while its run cannot claim modules. */
  group: UserQueues | undefined;
  /** Wall-clock ms at which the queue last got a claim or became non-empty. */
  since: number;
  /**
   * Sort keys, recorded when the queue was last positioned in its bucket. `level` is the priority
   * after aging, and `share` is the CPU that the queue's run holds.
   */
  level: number;
  share: number;
  /**
   * Sort keys taken from the queue's first module: `pathMs` is its remaining path, and `best` is
   * its position in the run.
   */
  pathMs: number;
  best: number;
}

export interface PlannedRun {
  readonly record: RunRecord;
  readonly user: PlannedUser;
  /**
   * How proposed entries that are not yet applied will change the run's claim count and CPU use.
   */
  readonly change: RunChange;
  /**
   * Each module's rank: the estimated ms from its start to the end of the run, possibly refined by
   * order-search.ts. Indexed by position in the specification; `foreach` items use the rank of
   * their parent module.
   */
  readonly remainingMs: Float64Array;
  /** The duration assumed for modules that declare none and have no history from earlier runs. */
  readonly averageMs: number;
  /**
   * Each module's queueing state: IDLE, QUEUED or PROPOSED (see ready.ts). The array grows when a
   * `foreach` adds items.
   */
  marks: Uint8Array;
  /** Number of modules that are queued or waiting for a retry. */
  queued: number;
  readonly queues: Map<string, Queue>;
  /**
   * Whether any module has `retry.memoryFactor`, so that its memory request can change while it is
   * queued.
   */
  readonly raises: boolean;
  readonly before: (a: ModuleRecord, b: ModuleRecord) => boolean;
  /** Whether all ready modules of the run have been enqueued. */
  complete: boolean;
  /**
   * Whether the run's modules cannot be claimed now, for example because the run is paused or at
   * its max-parallel limit. A parked run's queues are removed from their buckets.
   */
  parked: boolean;
}

export function plannedRun(
  record: RunRecord,
  user: PlannedUser,
  change: RunChange,
  remainingMs: Float64Array,
  averageMs: number,
): PlannedRun {
  const before = (a: ModuleRecord, b: ModuleRecord): boolean => {
    const difference = remainingMs[a.template]! - remainingMs[b.template]!;
    return difference === 0 ? a.index < b.index : difference > 0;
  };
  return {
    record,
    user,
    change,
    remainingMs,
    averageMs,
    marks: new Uint8Array(record.modules.length),
    queued: 0,
    queues: new Map(),
    raises: record.spec.modules.some(({ retry }) => retry.memoryFactor !== undefined),
    before,
    complete: false,
    parked: false,
  };
}

/** Returns the CPU that the run holds, in thousandths of a slot. */
export function shareOf({ record, change }: PlannedRun): number {
  return record.milliCpuUsed + change.milliCpu;
}

function bucketKey({ key }: Requirement, limits: readonly Limit[]): string {
  return limits.length === 0
    ? key
    : JSON.stringify([key, ...limits.flatMap((limit) => [limit.key, limit.max])]);
}

/**
 * Orders queues by level, then least CPU held by the run, longest remaining path, oldest run and
 * file order. Among overdue queues, the one that has waited longest comes first.
 */
export function queueBefore(a: Queue, b: Queue): boolean {
  if (a.level !== b.level) return a.level > b.level;
  if (a.level === OVERDUE && a.since !== b.since) return a.since < b.since;
  if (a.share !== b.share) return a.share < b.share;
  return pathBefore(a, b);
}

/** Orders queues by longest remaining path, then oldest run and file order. */
export function pathBefore(a: Queue, b: Queue): boolean {
  if (a.pathMs !== b.pathMs) return a.pathMs > b.pathMs;
  const [first, second] = [a.run.record.number, b.run.record.number];
  return first === second ? a.best < b.best : first < second;
}

export class Queues {
  private readonly buckets = new Map<string, Bucket>();

  clear(): void {
    this.buckets.clear();
  }

  all(): Iterable<Bucket> {
    return this.buckets.values();
  }

  /**
   * Returns the queue for a module, creating it if necessary. A new queue starts aging at `now`.
   */
  queueOf(run: PlannedRun, module: ModuleRecord, now: number): Queue {
    const { priority: own } = modulePolicy(specOf(module));
    const limits = limitsOf(module);
    const runs = runPolicy(run.record.spec).priority;
    const bucket = bucketKey(module.requirement, limits);
    const key = own === 0 || own === runs ? bucket : `${own} ${bucket}`;
    const known = run.queues.get(key);
    if (known !== undefined) return known;
    const priority = own === 0 ? runs : own;
    const queue: Queue = {
      key,
      run,
      priority,
      modules: new Heap(run.before),
      group: undefined,
      since: now,
      level: priority,
      share: 0,
      pathMs: 0,
      best: -1,
      position: -1,
    };
    run.queues.set(key, queue);
    return queue;
  }

  /** Inserts a non-empty queue into its bucket, or updates its position there. */
  place(queue: Queue, now: number): void {
    const { run, group } = queue;
    const best = queue.modules.peek()!;
    const level = levelOf(queue.priority, queue.since, now);
    const share = shareOf(run);
    const pathMs = run.remainingMs[best.template]!;
    const same =
      queue.level === level &&
      queue.share === share &&
      queue.best === best.index &&
      level !== OVERDUE;
    queue.level = level;
    queue.share = share;
    queue.pathMs = pathMs;
    queue.best = best.index;
    if (group === undefined) return this.insert(queue, this.bucketOf(best), now);
    if (same) return;
    group.queues.changed(queue);
    this.rank(group, now);
  }

  /** Updates the position of a user's queues among the other users of their bucket. */
  rank(group: UserQueues, now: number): void {
    group.rank = rankOf(group, now);
    group.bucket.users.changed(group);
  }

  takeOut(queue: Queue, now: number): void {
    const { group } = queue;
    if (group === undefined) return;
    const { bucket, user, queues, counts } = group;
    queues.remove(queue);
    counts[queue.priority]!--;
    queue.group = undefined;
    if (queues.size > 0) return this.rank(group, now);
    user.groups.delete(bucket.key);
    bucket.users.remove(group);
    if (bucket.users.size === 0) this.buckets.delete(bucket.key);
  }

  /**
   * Deletes an empty queue. If the queue is created again later, its waiting time starts from zero.
   */
  drop(queue: Queue, now: number): void {
    this.takeOut(queue, now);
    queue.run.queues.delete(queue.key);
  }

  /** Raises each queue's effective priority according to how long it has waited. */
  age(now: number): void {
    for (const { users } of this.buckets.values()) {
      for (const group of users.all()) {
        let changed = false;
        for (const queue of group.queues.all()) {
          const level = levelOf(queue.priority, queue.since, now);
          changed ||= level !== queue.level;
          queue.level = level;
        }
        if (changed) group.queues.allChanged();
        group.rank = rankOf(group, now);
      }
      users.allChanged();
    }
  }

  private insert(queue: Queue, bucket: Bucket, now: number): void {
    const { user } = queue.run;
    const known = user.groups.get(bucket.key);
    const queues = known?.queues ?? new IndexedHeap(queueBefore);
    const counts = known?.counts ?? newCounts();
    queues.push(queue);
    counts[queue.priority]!++;
    if (known !== undefined) {
      queue.group = known;
      return this.rank(known, now);
    }
    const rank = rankOf({ user, bucket, queues, counts }, now);
    queue.group = { user, bucket, queues, counts, rank, position: -1 };
    user.groups.set(bucket.key, queue.group);
    bucket.users.push(queue.group);
  }

  private bucketOf(module: ModuleRecord): Bucket {
    const { requirement } = module;
    const limits = limitsOf(module);
    const key = bucketKey(requirement, limits);
    let bucket = this.buckets.get(key);
    if (bucket === undefined) {
      const kind = kindOf(requirement, limits);
      bucket = { key, requirement, limits, kind, users: new IndexedHeap(groupBefore) };
      this.buckets.set(key, bucket);
    }
    return bucket;
  }
}
