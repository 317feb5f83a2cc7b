/**
 * Queues of ready modules. Each combination of requirement and limits has its own bucket, so
 * modules that fit no node or wait for a limit do not block others. A bucket holds one queue per
 * run and priority, grouped by user and then by pipeline, best first.
 */
import type { Requirement } from '../cell/spec/matching.ts';
import type { ModuleRecord, RunRecord } from '../cell/state/state.ts';
import type { Limit } from '../cell/spec/types.ts';
import type { Heap } from '../lib/collections/heap.ts';
import type { IndexedHeap, Positioned } from '../lib/collections/indexed-heap.ts';
import { OVERDUE } from './aging.ts';
import type { RunChange } from './unapplied.ts';
import type { HeldTimes } from './users/held-times.ts';
import type { JobGroup, Rounds } from './users/rounds.ts';

export interface Bucket {
  readonly key: string;
  readonly requirement: Requirement;
  readonly limits: readonly Limit[];
  /** Whether the modules are suspects, which need an empty node. */
  readonly hasSuspects: boolean;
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
  readonly hasSuspects: boolean;
  /** Entries for modules that are no longer ready are dropped lazily, when they reach the top. */
  readonly modules: Heap<ModuleRecord>;
  /** The queue's place in its bucket, or undefined while its run cannot claim modules. */
  group: UserQueues | undefined;
  /** The queue's place in its `group`. */
  line: PipelineQueues | undefined;
  /** The limits that were found full while the queue was in a bucket without them. */
  awaitedLimits: readonly Limit[];
  /** The limits that its bucket lacks, which are checked when the queue comes first. */
  uncheckedLimits: readonly Limit[];
  /** The round of its task in which the queue is due (`users/rounds.ts`). */
  round: number;
  /** Wall-clock ms at which the queue last got a claim or became non-empty. */
  since: number;
  /**
   * Sort keys, recorded when the queue was last positioned in its bucket. `ownLevel` is the priority
   * after aging since `since`, and `share` is the CPU that the queue's run holds.
   */
  ownLevel: number;
  share: number;
  /**
   * Sort keys against other pipelines and priorities, recorded while the queue is first in its
   * `line`. `level` is the priority after aging since `waitsSince`, which any claim of the line
   * resets. The other two are those of the run's `PlannedPipeline`.
   */
  level: number;
  waitsSince: number;
  pipelineShare: number;
  turn: number;
  /**
   * Sort keys taken from the queue's first module: `pathMs` is its remaining path, and `best` is
   * its position in the run.
   */
  pathMs: number;
  best: number;
}

/** The queues of one user, pipeline and priority in one bucket. Against others, they age as one. */
export interface PipelineQueues extends Positioned {
  readonly key: string;
  readonly group: UserQueues;
  readonly siblings: Siblings;
  readonly queues: IndexedHeap<Queue>;
  /** Wall-clock ms at which the queues were last served, or 0. */
  servedAt: number;
}

/** The queues of one user and pipeline that have one priority and requirement, but any limits. */
export interface Siblings {
  readonly lines: Set<PipelineQueues>;
  /** Wall-clock ms at which any of them was last served, or 0. */
  servedAt: number;
}

/** The planned jobs of one user and task, or all of that user's runs that are not jobs. */
export interface PlannedPipeline {
  /** The name of the task's queue, or '' for the other runs. */
  readonly task: string;
  readonly siblings: Map<string, Siblings>;
  readonly rounds: Rounds;
  /** The sum of `countedShare` of its runs. */
  share: number;
  /** Orders the pipelines by their latest claim, or else by their arrival. */
  turn: number;
  /** The number of its planned runs. */
  runs: number;
}

/** The sort keys of a user's queues against those of other users. */
export interface UserRank {
  /** Whether the slot limit of the user's token leaves no capacity for a module of the bucket. */
  readonly isCapped: boolean;
  /** The highest priority of the queues, after aging. */
  readonly level: number;
  /**
   * Wall-clock ms since which the user has waited, if that decides within the level: the queues
   * are overdue, or starve for GPUs. Otherwise it is Infinity.
   */
  readonly since: number;
  /** The user's `share` and `turn` at the time of ranking. */
  readonly share: number;
  readonly turn: number;
  /** Wall-clock ms at which aging can next change the rank, unless a queue's level changes first. */
  readonly agesAt: number;
  /** Whether the level rests on the user's wait, which ends when the user holds a claim. */
  readonly isAged: boolean;
}

/** The queues of one user in one bucket. */
export interface UserQueues extends Positioned {
  readonly user: PlannedUser;
  readonly bucket: Bucket;
  readonly lines: IndexedHeap<PipelineQueues>;
  readonly linesByKey: Map<string, PipelineQueues>;
  /** The number of queues of each priority. */
  readonly counts: number[];
  rank: UserRank;
  /** Wall-clock ms before which no queue's level rises. */
  risesAt: number;
}

export interface PlannedUser {
  readonly key: string;
  /** Whether the user is a token with a slot limit. */
  readonly hasSlotLimit: boolean;
  /** Returns the CPU that the user holds with its proposed entries, in thousandths of a slot. */
  readonly share: () => number;
  /** The user's queues, by the key of their bucket. */
  readonly groups: Map<string, UserQueues>;
  /** The user's pipelines, by their `task`. */
  readonly pipelines: Map<string, PlannedPipeline>;
  /** It is undefined only for a mutant. */
  readonly held: HeldTimes | undefined;
  /** Orders the users by their latest claim, or else by their arrival. */
  turn: number;
  /** The priority of the user's latest claim, or 0. */
  priority: number;
  /** Wall-clock ms at which the user was last seen to hold a claim. */
  seenAt: number;
  /** The number of the user's planned runs. */
  runs: number;
}

/** When a run last got a claim, from which queues, and with which limits. */
export interface LastClaim {
  readonly at: number;
  readonly siblings: Siblings;
  readonly limits: readonly Limit[];
}

export interface PlannedRun {
  readonly record: RunRecord;
  readonly user: PlannedUser;
  readonly pipeline: PlannedPipeline;
  readonly jobGroup: JobGroup;
  /** The CPU that the run's pipeline has counted for it. */
  countedShare: number;
  lastClaim: LastClaim | undefined;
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
  /** The outliers among the items, each with a number that replaces its index in the order. */
  readonly turns: Map<ModuleRecord, number>;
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
  pipeline: PlannedPipeline,
  change: RunChange,
  remainingMs: Float64Array,
  averageMs: number,
): PlannedRun {
  const turns = new Map<ModuleRecord, number>();
  const before = (a: ModuleRecord, b: ModuleRecord): boolean => {
    const difference = remainingMs[a.template]! - remainingMs[b.template]!;
    if (difference !== 0) return difference > 0;
    if (turns.size === 0) return a.index < b.index;
    return (turns.get(a) ?? a.index) < (turns.get(b) ?? b.index);
  };
  return {
    record,
    user,
    pipeline,
    jobGroup: pipeline.rounds.join(record.spec),
    countedShare: 0,
    lastClaim: undefined,
    change,
    remainingMs,
    averageMs,
    marks: new Uint8Array(record.modules.length),
    queued: 0,
    queues: new Map(),
    raises: record.spec.modules.some(({ retry }) => retry.memoryFactor !== undefined),
    turns,
    before,
    complete: false,
    parked: false,
  };
}

/** Returns the CPU that the run holds, in thousandths of a slot. */
export function shareOf({ record, change }: PlannedRun): number {
  return record.milliCpuUsed + change.milliCpu;
}

/** Returns the best of a user's queues in a bucket. */
export function bestOf({ lines }: Pick<UserQueues, 'lines'>): Queue {
  return lines.peek()!.queues.peek()!;
}

/**
 * Orders the first queues of two lines by level, then least CPU held by the run, least CPU held by
 * the pipeline and least recent claim of the pipeline. Among overdue lines, the one that has waited
 * longest comes first.
 */
export function queueBefore(a: Queue, b: Queue): boolean {
  if (a.level !== b.level) return a.level > b.level;
  if (a.level === OVERDUE && a.waitsSince !== b.waitsSince) return a.waitsSince < b.waitsSince;
  if (a.share !== b.share) return a.share < b.share;
  if (a.pipelineShare !== b.pipelineShare) return a.pipelineShare < b.pipelineShare;
  return a.turn === b.turn ? beforeInLine(a, b) : a.turn < b.turn;
}

/**
 * Orders the queues of one line by their own level, then least CPU held by the run, longest
 * remaining path, oldest run and file order. Among overdue queues, the one that has waited longest
 * comes first. If the jobs of a task take turns, CPU and round go before all that.
 */
export function beforeInLine(a: Queue, b: Queue): boolean {
  const { pipeline } = a.run;
  if (pipeline.rounds.areInUse && pipeline === b.run.pipeline && a.priority === b.priority) {
    if (a.share !== b.share) return a.share < b.share;
    if (a.round !== b.round) return a.round < b.round;
  }
  if (a.ownLevel !== b.ownLevel) return a.ownLevel > b.ownLevel;
  if (a.ownLevel === OVERDUE && a.since !== b.since) return a.since < b.since;
  if (a.share !== b.share) return a.share < b.share;
  return pathBefore(a, b);
}

/** Orders queues by longest remaining path, then oldest run and file order. */
export function pathBefore(a: Queue, b: Queue): boolean {
  if (a.pathMs !== b.pathMs) return a.pathMs > b.pathMs;
  const [first, second] = [a.run.record.number, b.run.record.number];
  return first === second ? a.best < b.best : first < second;
}
