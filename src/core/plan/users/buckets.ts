/** Keeps the queues in their buckets: a heap of users, each with the lines of its queues. */
import type { Requirement } from '../../cell/spec/matching.ts';
import { modulePolicy, runPolicy } from '../../cell/spec/policy.ts';
import type { Limit } from '../../cell/spec/types.ts';
import { specOf } from '../../cell/state/accessors.ts';
import { limitsOf } from '../../cell/state/scheduling/permits.ts';
import type { ModuleRecord } from '../../cell/state/state.ts';
import { worksInRounds } from '../../cell/streams/receivers.ts';
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import { Heap } from '../../lib/collections/heap.ts';
import { IndexedHeap } from '../../lib/collections/indexed-heap.ts';
import { levelOf, OVERDUE } from '../aging.ts';
import {
  shareOf,
  type Bucket,
  type PipelineQueues,
  type PlannedPipeline,
  type PlannedRun,
  type Queue,
  type UserQueues,
} from '../queues.ts';
import { kindOf } from './held-times.ts';
import { joinLine, leaveLine, newLines, nextRise, raiseLevels, rankLine } from './lines.ts';
import { groupBefore, newCounts, rankOf, UNRANKED } from './ranks.ts';
import { isSuspect } from '../../cell/state/scheduling/suspects.ts';
import { EAGER_BUCKETS_MAX } from '../limits.ts';
import { RestingBuckets } from './resting-buckets.ts';

function bucketKey(
  requirement: Requirement,
  limits: readonly Limit[],
  hasSuspects: boolean,
): string {
  const key = hasSuspects ? `suspects ${requirement.key}` : requirement.key;
  return limits.length === 0
    ? key
    : JSON.stringify([key, ...limits.flatMap((limit) => [limit.key, limit.max, limit.perMs])]);
}

export class Buckets {
  private readonly buckets = new Map<string, Bucket>();
  /** The buckets whose rate limit is used up. There may be one per customer, so plans skip them. */
  private readonly resting = new RestingBuckets();
  /** Those of `buckets` that have a rate limit. */
  private readonly rated = new Set<Bucket>();

  clear(): void {
    this.buckets.clear();
    this.resting.clear();
    this.rated.clear();
  }

  /** Returns the buckets that are not resting. */
  all(): Iterable<Bucket> {
    return this.buckets.values();
  }

  /** Lets the buckets rest whose rates admit no claim now. */
  rest(freeAt: (limit: Limit) => number, now: number): void {
    for (const bucket of this.rated) {
      const until = Math.max(...bucket.limits.map((limit) => freeAt(limit)));
      if (until <= now) continue;
      this.remove(bucket);
      this.resting.add(bucket, until);
    }
  }

  wake(now: number): void {
    while (this.resting.nextAt <= now) this.add(this.resting.takeNext());
  }

  nextWakeAt(): number {
    return this.resting.nextAt;
  }

  /**
   * Returns the queue for a module, creating it if necessary. A new queue starts aging at `now`.
   */
  queueOf(run: PlannedRun, module: ModuleRecord, now: number): Queue {
    const { priority: own } = modulePolicy(specOf(module));
    const limits = limitsOf(module);
    const runs = runPolicy(run.record.spec).priority;
    const hasSuspects = isSuspect(module);
    const bucket = bucketKey(module.requirement, limits, hasSuspects);
    const key = own === 0 || own === runs ? bucket : `${own} ${bucket}`;
    const known = run.queues.get(key);
    if (known !== undefined) return known;
    const priority = own === 0 ? runs : own;
    const queue: Queue = {
      key,
      run,
      priority,
      hasSuspects,
      modules: new Heap(run.before),
      group: undefined,
      line: undefined,
      awaitedLimits: [],
      uncheckedLimits: [],
      round: run.pipeline.rounds.next(run.jobGroup),
      since: now,
      ownLevel: priority,
      level: priority,
      waitsSince: now,
      pipelineShare: 0,
      turn: 0,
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
    // A round frees the space that further items need, so it goes before them.
    const pathMs = worksInRounds(best) ? Number.MAX_SAFE_INTEGER : run.remainingMs[best.template]!;
    const same =
      queue.ownLevel === level &&
      queue.share === share &&
      queue.best === best.index &&
      level !== OVERDUE;
    queue.ownLevel = level;
    queue.share = share;
    queue.pathMs = pathMs;
    queue.best = best.index;
    if (group === undefined) return this.insert(queue, this.bucketOf(queue), now);
    group.risesAt = Math.min(group.risesAt, nextRise(queue));
    if (same) return;
    queue.line!.queues.changed(queue);
    this.rankLine(queue.line!, now);
  }

  /** Moves a queue that has been served, and has more modules, to its group's next round. */
  nextRound(queue: Queue, now: number): void {
    const { pipeline, jobGroup } = queue.run;
    queue.round = pipeline.rounds.next(jobGroup);
    if (!pipeline.rounds.areInUse || queue.line === undefined) return;
    queue.line.queues.changed(queue);
    this.rankLine(queue.line, now);
  }

  /** Orders the queues of a task again, once its jobs have begun to take turns. */
  reorder({ siblings }: PlannedPipeline, now: number): void {
    for (const { lines } of siblings.values())
      for (const line of lines) {
        line.queues.allChanged();
        this.rankLine(line, now);
      }
  }

  /** Updates the position of a line, and with it that of its user. */
  rankLine(line: PipelineQueues, now: number): void {
    rankLine(line, now);
    this.rank(line.group, now);
  }

  /** Moves a queue to a bucket that has this limit, so that it does not block its present one. */
  waitFor(queue: Queue, limit: Limit, now: number): void {
    this.takeOut(queue, now);
    queue.awaitedLimits = [...queue.awaitedLimits, limit];
    this.place(queue, now);
  }

  /** Updates the position of a user's queues among the other users of their bucket. */
  rank(group: UserQueues, now: number): void {
    group.rank = rankOf(group, now);
    group.bucket.users.changed(group);
  }

  takeOut(queue: Queue, now: number): void {
    const { group } = queue;
    if (group === undefined) return;
    const { bucket, user, lines, counts } = group;
    leaveLine(queue, now);
    counts[queue.priority]!--;
    queue.group = undefined;
    if (lines.size > 0) return this.rank(group, now);
    user.groups.delete(bucket.key);
    bucket.users.remove(group);
    if (bucket.users.size === 0) this.remove(bucket);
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
      const due: UserQueues[] = [];
      for (const group of users.all()) {
        const { rank, user } = group;
        const hasRisen = now >= group.risesAt;
        if (hasRisen) raiseLevels(group, now);
        if (hasRisen || now >= rank.agesAt || (rank.isAged && user.seenAt === now)) due.push(group);
      }
      for (const group of due) this.rank(group, now);
    }
  }

  private insert(queue: Queue, bucket: Bucket, now: number): void {
    const { user } = queue.run;
    const group = getOrCreate(user.groups, bucket.key, (): UserQueues => ({
      user,
      bucket,
      lines: newLines(),
      linesByKey: new Map(),
      counts: newCounts(),
      rank: UNRANKED,
      risesAt: Infinity,
      position: -1,
    }));
    queue.group = group;
    group.counts[queue.priority]!++;
    group.risesAt = Math.min(group.risesAt, nextRise(queue));
    joinLine(group, queue, now);
    if (group.position !== -1) return this.rank(group, now);
    group.rank = rankOf(group, now);
    bucket.users.push(group);
  }

  private bucketOf(queue: Queue): Bucket {
    const { modules, hasSuspects, awaitedLimits } = queue;
    const module = modules.peek()!;
    const { requirement } = module;
    const all = limitsOf(module);
    const isExact =
      this.buckets.size < EAGER_BUCKETS_MAX ||
      this.find(bucketKey(requirement, all, hasSuspects)) !== undefined;
    const limits = isExact
      ? all
      : all.filter((one) => awaitedLimits.some(({ key }) => key === one.key));
    queue.uncheckedLimits = all.filter((limit) => !limits.includes(limit));
    const key = bucketKey(requirement, limits, hasSuspects);
    let bucket = this.find(key);
    if (bucket === undefined) {
      const kind = kindOf(requirement, limits, hasSuspects);
      bucket = { key, requirement, limits, hasSuspects, kind, users: new IndexedHeap(groupBefore) };
      this.add(bucket);
    }
    return bucket;
  }

  private find(key: string): Bucket | undefined {
    return this.buckets.get(key) ?? this.resting.get(key);
  }

  private add(bucket: Bucket): void {
    this.buckets.set(bucket.key, bucket);
    if (bucket.limits.some(({ perMs }) => perMs !== undefined)) this.rated.add(bucket);
  }

  private remove(bucket: Bucket): void {
    if (this.buckets.delete(bucket.key)) this.rated.delete(bucket);
    else this.resting.delete(bucket.key);
  }
}
