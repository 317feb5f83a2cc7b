/**
 * Plans claims ahead: short modules that wait in a node's queue, so that a slot need not idle while
 * one result and the next claim are committed. It also chooses the queued claims to recall. Both
 * use the same conditions, so a recalled claim is not queued again while its reason lasts.
 */
import { modulePolicy, runPolicy } from '../../cell/spec/policy.ts';
import { specOf } from '../../cell/state/accessors.ts';
import { queueIsPaused, runProblem } from '../../cell/state/scheduling/admission.ts';
import { isQueued, isUnstarted } from '../../cell/state/scheduling/queued-ahead.ts';
import { sessionFits } from '../../cell/state/scheduling/node-capacity.ts';
import type { CellState, ModuleRecord } from '../../cell/state/state.ts';
import { Heap } from '../../lib/collections/heap.ts';
import type { NodeId, SessionId } from '../../lib/ids.ts';
import { mutant } from '../../lib/mutants.ts';
import {
  AHEAD_MS,
  AHEAD_QUEUES_MAX,
  HOLDER_RECHECK_MS,
  QUEUE_REST_MS,
  QUICK_MODULE_MS_MAX,
  RECALL_CHECKS_PER_MS,
  RECALL_CHECKS_PER_MS_MAX,
  RECALL_DELAY_MS,
  TAKEOVER_WORK_MS_MIN,
} from '../limits.ts';
import { hasCapacity, type NodeCapacity } from '../placement.ts';
import type { Placer } from '../placer.ts';
import type { PlanContext } from '../plan-context.ts';
import { bestOf, queueBefore, type Bucket, type Queue } from '../queues.ts';
import { leadingQueues, levelInBucket } from '../users/lines.ts';
import type { ReadyModules } from '../ready.ts';
import { advanceFront, frontOf, userOrder, type Front } from '../users/fronts.ts';
import { NodeQueues, type Waiter } from './node-queues.ts';
import { ProposedRuns } from './proposed-runs.ts';
import { isLargeItem, ShortModules } from './short-modules.ts';

export interface ClaimsAheadInit {
  readonly ready: ReadyModules;
  readonly placer: Placer;
  readonly isEnding: (module: ModuleRecord) => boolean;
}

/** One planner call, after it has used all free capacity. */
export interface AheadCall {
  readonly state: CellState;
  readonly now: number;
  /** The buckets whose modules wait for the capacity of a node. */
  readonly buckets: readonly Bucket[];
  /** Computes the capacity of the nodes, which most calls do not need. */
  readonly context: () => PlanContext;
  /** Whether the bucket's limits admit another claim. */
  readonly isOpen: (bucket: Bucket) => boolean;
  /** Claims the first module of the queue, and returns whether the plan may have more claims. */
  readonly claim: (context: PlanContext, queue: Queue, capacity: NodeCapacity) => boolean;
  /** Whether to add claims. Recalls are computed in any case. */
  readonly mayAdd: boolean;
}

/** The nodes that can take over queued claims during one check. */
interface Takers {
  readonly idle: readonly NodeCapacity[];
  /** The pairs of pipeline name and requirement for which no idle node is left. */
  readonly exhausted: Set<string>;
  /** The runs and nodes whose newest claim is better off where it is, as the older ones then are. */
  readonly settled: Set<string>;
}

export class ClaimsAhead {
  readonly proposedRuns = new ProposedRuns();
  private readonly init: ClaimsAheadInit;
  private readonly short = new ShortModules();
  /** When each queued module was claimed, oldest first. It may have stale entries. */
  private readonly queued = new Map<ModuleRecord, number>();
  /** The time until which each node that has returned a claim gets no claims ahead. */
  private readonly restsUntil = new Map<NodeId, number>();
  private checkAt = 0;
  private isCheckOwed = false;
  /** When to offer large items again. No event says that a link or a slot is nearly free. */
  private offerAt = Infinity;
  /** When the first quick module that an idle node has not taken over becomes overdue. */
  private overdueAt = Infinity;

  constructor(init: ClaimsAheadInit) {
    this.init = init;
  }

  clear(): void {
    this.short.clear();
    this.queued.clear();
    this.restsUntil.clear();
    this.proposedRuns.clear();
    this.checkAt = 0;
    this.isCheckOwed = false;
    this.offerAt = Infinity;
    this.overdueAt = Infinity;
  }

  rebuild(state: CellState): void {
    for (const { claims } of state.sessions.values())
      for (const module of claims.values())
        if (isQueued(module)) this.queued.set(module, state.now);
  }

  /** The time at which a postponed check for recalls or offer of large items is due. */
  get nextAt(): number {
    return Math.min(this.offerAt, this.overdueAt, this.isCheckOwed ? this.checkAt : Infinity);
  }

  onModule(state: CellState, module: ModuleRecord): void {
    if (module.phase === 'claimed') this.short.claimed(module);
    if (isQueued(module)) return void this.queued.set(module, state.now);
    const wasQueued = this.queued.delete(module);
    // One slow node must not cost the others their queues.
    const isOnSlowNode =
      module.nodeId !== '' && this.init.placer.batches.slownessOf(module, module.nodeId) > 1;
    if (module.phase === 'succeeded' && !isOnSlowNode) this.short.succeeded(state, module);
    if (wasQueued && module.phase === 'ready' && isUnstarted(module) && module.nodeId !== '')
      this.restsUntil.set(module.nodeId, state.now + QUEUE_REST_MS);
  }

  /** Adds claims through `call.claim`, and returns the queued modules to recall. */
  plan(call: AheadCall): ModuleRecord[] {
    const { state, now, buckets } = call;
    const { ready, isEnding } = this.init;
    const heads = buckets.flatMap((bucket) => ready.head(state, bucket, now) ?? []);
    const adds = call.mayAdd && heads.some((queue) => this.isQueueable(state, queue));
    const offersAgain = adds && heads.some(({ modules }) => isLargeItem(modules.peek()!));
    this.offerAt = offersAgain ? now + HOLDER_RECHECK_MS : Infinity;
    const checks = this.queued.size > 0 && now >= this.checkAt;
    this.isCheckOwed = this.queued.size > 0 && !checks;
    // A check, now or when it is owed, finds that time again.
    this.overdueAt = Infinity;
    if (!adds && !checks) return [];
    const context = call.context();
    const queues = new NodeQueues({ state, now, short: this.short, isEnding });
    queues.waiters.push(...this.waiters(state, heads), ...buckets.flatMap(leadingUsers));
    if (checks) this.checkAt = now + checkIntervalMs(this.queued.size);
    const recalls = checks ? this.recalls(context, queues) : [];
    if (adds && recalls.length === 0) this.add(call, context, queues, heads);
    return recalls;
  }

  private isQueueable(state: CellState, queue: Queue): boolean {
    // A queue that has aged must compete for a free slot, which its priority alone cannot win.
    return (
      levelInBucket(queue) === queue.priority &&
      this.short.isQueueable(state, queue.modules.peek()!)
    );
  }

  /** @param heads The best queue of each bucket. */
  private waiters(state: CellState, heads: readonly Queue[]): Waiter[] {
    return heads.flatMap(({ group, level, run: { record } }): Waiter[] => {
      const { requirement } = group!.bucket;
      const { user } = record;
      // A long run further down the heap stops the queueing when its turn comes.
      const top = leadingQueues(group!, AHEAD_QUEUES_MAX);
      // The best queue stands for those that can be claimed ahead, and one waiter for the rest.
      const [first, ...others] = top.filter((queue) => !this.isQueueable(state, queue));
      const best = { requirement, level, needsSlot: false, run: undefined, user };
      if (first === undefined) return [best];
      const highest = Math.max(levelInBucket(first), ...others.map(levelInBucket));
      const run = others.length === 0 ? first.run.record : undefined;
      const canWait = [first, ...others].every(({ modules }) =>
        this.short.isShortRetry(state, modules.peek()!),
      );
      return [best, { requirement, level: highest, needsSlot: true, canWait, run, user }];
    });
  }

  /** Serves the queues in the planner's order, each module from the node with the shortest queue. */
  private add(call: AheadCall, context: PlanContext, queues: NodeQueues, heads: Queue[]): void {
    const { state, now } = context;
    for (const [node, until] of this.restsUntil) if (until <= now) this.restsUntil.delete(node);
    const capacities = context.capacities.filter(
      ({ hasQueue, isAvoided, record }) =>
        hasQueue && !isAvoided && !this.restsUntil.has(record.nodeId),
    );
    const all = heads.map(frontOf);
    const fronts = new Heap<Front & { capacities?: Heap<NodeCapacity> }>(
      userOrder(all, queueBefore),
      all,
    );
    for (let front = fronts.peek(); front !== undefined; front = fronts.peek()) {
      const { bucket } = front;
      const queue = this.init.ready.head(state, bucket, now);
      if (queue !== undefined) advanceFront(front, queue);
      fronts.topChanged();
      if (fronts.peek() !== front) continue;
      if (queue === undefined || !call.isOpen(bucket)) {
        fronts.pop();
        continue;
      }
      if (!this.isQueueable(state, queue)) {
        const { requirement } = bucket;
        const { user } = queue.run.record;
        const { level } = queue;
        queues.waiters.push({ requirement, level, needsSlot: true, run: undefined, user });
        fronts.pop();
        continue;
      }
      front.capacities ??= new Heap(
        isEmptier,
        capacities.filter(({ record }) => sessionFits(record, bucket.requirement)),
      );
      const capacity = this.capacityFor(context, queues, queue, front.capacities);
      if (capacity === undefined) {
        fronts.pop();
        continue;
      }
      reserve(capacity, queue.modules.peek()!);
      front.capacities.topChanged();
      if (!call.claim(context, queue, capacity)) return;
    }
  }

  /**
   * Returns the first of `capacities` that can queue the first module, and drops those before it.
   */
  private capacityFor(
    context: PlanContext,
    queues: NodeQueues,
    { modules, priority }: Queue,
    capacities: Heap<NodeCapacity>,
  ): NodeCapacity | undefined {
    const module = modules.peek()!;
    const durationMs = this.short.durationMs(context.state, module)!;
    for (let capacity = capacities.peek(); capacity !== undefined; capacity = capacities.peek()) {
      if (
        queues.hasSpace(capacity, module.requirement, durationMs) &&
        queues.delayedBy(capacity, priority, module.run).length === 0 &&
        !this.proposedRuns.areDelayedBy(context.state, capacity.record, priority) &&
        !avoids(context, capacity, module) &&
        this.init.placer.admitAhead(context, module, capacity)
      )
        return capacity;
      capacities.pop();
    }
    return undefined;
  }

  private recalls(context: PlanContext, queues: NodeQueues): ModuleRecord[] {
    const { state, capacities } = context;
    for (const module of this.queued.keys())
      if (
        !isQueued(module) ||
        state.sessions.get(module.session)?.claims.has(module.fence) !== true
      )
        this.queued.delete(module);
    const isPaused = queueIsPaused(state) && !mutant(state.hooks, 'queue-kept-in-pause');
    // The copies keep the changes below away from the claims that this call adds.
    const copies = new Map<SessionId, NodeCapacity>(
      capacities.map((capacity) => [capacity.record.id, { ...capacity }]),
    );
    const idle = [...copies.values()].filter(
      (capacity) => capacity.milliCpu > 0 && !capacity.isAvoided,
    );
    const takers: Takers = { idle, exhausted: new Set(), settled: new Set() };
    const recalls: ModuleRecord[] = [];
    /** The latest verdict on each node. The items of a list share it. */
    const judged = new Map<NodeCapacity, { module: ModuleRecord; yields: boolean }>();
    const yields = (capacity: NodeCapacity, module: ModuleRecord): boolean => {
      let latest = judged.get(capacity);
      if (latest === undefined || !areAlike(latest.module, module)) {
        latest = { module, yields: this.mustYield(context, queues, capacity, module) };
        judged.set(capacity, latest);
      }
      return latest.yields;
    };
    for (const module of [...this.queued.keys()].toReversed()) {
      const capacity = copies.get(module.session);
      const isRecalled =
        capacity === undefined ||
        isPaused ||
        yields(capacity, module) ||
        this.isTakenOver(context, takers, capacity, module);
      if (isRecalled) recalls.push(module);
    }
    return recalls;
  }

  private mustYield(
    context: PlanContext,
    queues: NodeQueues,
    capacity: NodeCapacity,
    module: ModuleRecord,
  ): boolean {
    const { run, requirement } = module;
    const priority = modulePolicy(specOf(module)).priority || runPolicy(run.spec).priority;
    // The claim itself counts towards `max-parallel`, so that limit is no reason to recall it.
    const isHeld = runProblem(context.state, run, -Infinity) !== '';
    return (
      (isHeld && !mutant(context.state.hooks, 'queue-kept-in-pause')) ||
      avoids(context, capacity, module) ||
      queues.isStuck(capacity, requirement) ||
      // Within a run and a priority, the queued modules were first in the planner's order.
      queues
        .delayedBy(capacity, priority, run)
        .some(
          (one) =>
            one.level > priority || (one.run !== run && !(one.canWait && one.user === run.user)),
        )
    );
  }

  /** Reserves an idle node for a claim that its own node cannot start yet, if there is one. */
  private isTakenOver(
    context: PlanContext,
    { idle, exhausted, settled }: Takers,
    capacity: NodeCapacity,
    module: ModuleRecord,
  ): boolean {
    const { requirement } = module;
    const waits = capacity.milliCpu < 0 || (requirement.memory > 0 && capacity.memory < 0);
    if (!waits || mutant(context.state.hooks, 'queue-not-taken-over')) return false;
    if (idle.length === 0) return false;
    const durationMs = this.short.durationMs(context.state, module) ?? Infinity;
    const isQuick = durationMs <= QUICK_MODULE_MS_MAX;
    if (isQuick && this.startsSoon(context, capacity, module, durationMs)) return false;
    const key = `${module.run.spec.name}\n${requirement.key}`;
    if (exhausted.has(key)) return false;
    const place = `${module.run.number} ${module.session}`;
    if (settled.has(place)) return false;
    const able = idle.filter(
      (other) =>
        (hasCapacity(other, requirement) || (isQuick && staysEmptier(other, capacity, module))) &&
        sessionFits(other.record, requirement) &&
        !avoids(context, other, module),
    );
    if (able.length === 0) {
      exhausted.add(key);
      return false;
    }
    const taker = able.find(this.init.placer.soonerThanQueued(context, module));
    if (taker === undefined) {
      settled.add(place);
      return false;
    }
    reserve(taker, module);
    reserve(capacity, module, -1);
    return true;
  }

  /** Whether a quick module should start on its node before another node could take it over. */
  private startsSoon(
    { now }: PlanContext,
    { milliCpu, totalMilliCpu }: NodeCapacity,
    module: ModuleRecord,
    durationMs: number,
  ): boolean {
    const overdueAt = this.queued.get(module)! + AHEAD_MS;
    const workMs = (-milliCpu / totalMilliCpu) * durationMs;
    if (now >= overdueAt || workMs >= TAKEOVER_WORK_MS_MIN) return false;
    this.overdueAt = Math.min(this.overdueAt, overdueAt);
    return true;
  }
}

/**
 * Returns waiters for the users at the top of a bucket's heap. They include the two best, so every
 * user meets the best of the others. A user at its slot limit counts too, because it needs a free
 * slot as soon as one of its modules ends.
 */
function leadingUsers({ requirement, users }: Bucket): Waiter[] {
  return users
    .all()
    .slice(0, 3)
    .map(({ rank: { level }, lines }) => {
      const { user } = bestOf({ lines }).run.record;
      return { requirement, level, needsSlot: false, run: undefined, user };
    });
}

function areAlike(a: ModuleRecord, b: ModuleRecord): boolean {
  return a.run === b.run && specOf(a) === specOf(b) && a.requirement === b.requirement;
}

function checkIntervalMs(queuedCount: number): number {
  const usualMs = Math.min(queuedCount / RECALL_CHECKS_PER_MS, RECALL_DELAY_MS);
  return Math.floor(Math.max(usualMs, queuedCount / RECALL_CHECKS_PER_MS_MAX));
}

function isEmptier(a: NodeCapacity, b: NodeCapacity): boolean {
  const difference = a.milliCpu * b.totalMilliCpu - b.milliCpu * a.totalMilliCpu;
  return difference === 0 ? a.record.id < b.record.id : difference > 0;
}

/** Whether a node's queue would still be the shorter one after it has taken a module from another. */
function staysEmptier(taker: NodeCapacity, giver: NodeCapacity, module: ModuleRecord): boolean {
  const { milliCpu } = module.requirement;
  const [taken, given] = [taker.milliCpu - milliCpu, giver.milliCpu + milliCpu];
  return taker.hasQueue && taken * giver.totalMilliCpu >= given * taker.totalMilliCpu;
}

function reserve(capacity: NodeCapacity, { requirement }: ModuleRecord, by: 1 | -1 = 1): void {
  capacity.milliCpu -= by * requirement.milliCpu;
  capacity.memory -= by * requirement.memory;
}

/** Whether modules, or those of this module's pipeline, keep failing on the node. */
function avoids(
  { failing, now }: PlanContext,
  capacity: NodeCapacity,
  { run }: ModuleRecord,
): boolean {
  return capacity.isAvoided || failing.avoids(capacity.record.nodeId, run.spec.name, now);
}
