/**
 * Plans hedges for stragglers. A straggler is an execution that takes much longer than predicted
 * and whose module sets `hedge`. Each claim gets at most one hedge, even if that hedge fails.
 */
import { isOverSlotLimit } from '../cell/state/users/slots.ts';
import { runProblem } from '../cell/state/scheduling/admission.ts';
import { hedgeProblem, isHedgeable } from '../cell/rules/executions/hedges.ts';
import { specOf } from '../cell/state/accessors.ts';
import { modulePolicy } from '../cell/spec/policy.ts';
import type { CellState, ModuleRecord } from '../cell/state/state.ts';
import type { ClaimItem } from '../cell/spec/types.ts';
import { Heap } from '../lib/collections/heap.ts';
import type { Fence, NodeId } from '../lib/ids.ts';
import { knownDurationMs } from './durations.ts';
import type { PendingResults } from './pending-results.ts';
import { STRAGGLER_CHECKS_MAX } from './limits.ts';
import { Choices, type NodeCapacity } from './placement.ts';
import { Proposals } from './proposals.ts';
import { triedNodes } from './tried.ts';
import type { Unapplied } from './unapplied.ts';
import { mustRunAlone } from '../cell/state/scheduling/suspects.ts';

/**
 * Finished executions are not purged from the `watched` heap until it has at least this many
 * entries.
 */
const WATCHED_MIN = 1_000;

/** An execution is never hedged before it has run this long, regardless of the prediction. */
const STRAGGLER_MIN_MS = 1_000;

interface Watched {
  /** Wall-clock ms at which the execution becomes a straggler. */
  readonly at: number;
  readonly module: ModuleRecord;
  /** The fence of the original execution. */
  readonly fence: Fence;
}

/**
 * Returns the wall-clock ms at which this execution becomes a straggler, or undefined if its
 * duration cannot be predicted.
 */
function lateAt(state: CellState, module: ModuleRecord): number | undefined {
  const predicted = knownDurationMs(state, module);
  if (predicted === undefined) return undefined;
  return (
    module.startedAt +
    Math.max(STRAGGLER_MIN_MS, predicted * modulePolicy(specOf(module)).hedgeFactor)
  );
}

/** Whether modules of this pipeline should avoid the node. */
type Avoided = (node: NodeId, pipeline: string) => boolean;

export class Stragglers {
  readonly proposals = new Proposals();
  private readonly unapplied: Unapplied;
  private readonly pendingResults: PendingResults;
  private watched = newWatch();
  /**
   * When `watched` reaches this size, finished executions are purged from it. They would otherwise
   * stay until their deadlines.
   */
  private sweepAt = WATCHED_MIN;
  /**
   * Stragglers whose hedge has not found a node yet. Each maps to the fence of its original
   * execution.
   */
  private readonly late = new Map<ModuleRecord, Fence>();

  constructor(unapplied: Unapplied, pendingResults: PendingResults) {
    this.unapplied = unapplied;
    this.pendingResults = pendingResults;
  }

  /** Number of watched executions, which may include finished ones. */
  get size(): number {
    return this.watched.size;
  }

  clear(): void {
    this.watched = newWatch();
    this.sweepAt = WATCHED_MIN;
    this.late.clear();
    this.proposals.clear();
  }

  rebuild(state: CellState): void {
    for (const session of state.sessions.values())
      for (const [fence, module] of session.claims)
        if (module.fence === fence) this.watch(state, module);
  }

  /** Starts checking a newly claimed module for slowness, if the module can be hedged. */
  watch(state: CellState, module: ModuleRecord): void {
    if (specOf(module).policy === undefined || !isHedgeable(module)) return;
    if (mustRunAlone(state, module)) return;
    const at = lateAt(state, module);
    if (at === undefined) return;
    this.watched.push({ at, module, fence: module.fence });
    if (this.watched.size < this.sweepAt) return;
    this.watched.filter((one) => isAlone(one.module, one.fence));
    this.sweepAt = Math.max(WATCHED_MIN, 2 * this.watched.size);
  }

  /**
   * Returns the wall-clock ms at which the next execution becomes a straggler, or Infinity if there
   * is none.
   */
  nextAt(): number {
    for (let top = this.watched.peek(); top !== undefined; top = this.watched.peek()) {
      if (isAlone(top.module, top.fence)) return top.at;
      this.watched.pop();
    }
    return Infinity;
  }

  /** Collects the executions that have become stragglers and returns whether any need a hedge. */
  areLate(now: number): boolean {
    while (this.nextAt() <= now) {
      const { module, fence } = this.watched.pop()!;
      this.late.set(module, fence);
    }
    return this.late.size > 0;
  }

  /**
   * Plans up to `max` hedges on leftover capacity. Stragglers that find no capacity move to the
   * back of the line.
   */
  plan(
    state: CellState,
    capacities: readonly NodeCapacity[],
    isAvoided: Avoided,
    max: number,
  ): ClaimItem[] {
    const items: ClaimItem[] = [];
    let checks = Math.min(this.late.size, STRAGGLER_CHECKS_MAX);
    for (const [module, fence] of this.late) {
      if (items.length >= max || checks-- === 0) break;
      this.late.delete(module);
      if (!isAlone(module, fence)) continue;
      const capacity = this.capacityFor(state, module, capacities, isAvoided);
      if (capacity === undefined) {
        this.late.set(module, fence);
        continue;
      }
      const item: ClaimItem = {
        run: module.run.number,
        module: module.index,
        session: capacity.record.id,
      };
      this.proposals.plan({ module, item, holding: this.unapplied.claim(module, item.session) });
      items.push(item);
    }
    return items;
  }

  private capacityFor(
    state: CellState,
    module: ModuleRecord,
    capacities: readonly NodeCapacity[],
    isAvoided: Avoided,
  ): NodeCapacity | undefined {
    if (
      this.pendingResults.isEnding(module) ||
      isOverSlotLimit(state, module, this.unapplied.pendingMilliCpu(module.run.user)) ||
      runProblem(state, module.run, this.unapplied.pendingClaims(module.run.number)) !== ''
    )
      return undefined;
    const others = capacities.filter(
      ({ record }) =>
        !isAvoided(record.nodeId, module.run.spec.name) &&
        hedgeProblem(state, module, record) === '',
    );
    const tried = triedNodes(module);
    const fresh = others.filter(({ record }) => !tried.has(record.nodeId));
    return new Choices(fresh.length === 0 ? others : fresh, module.requirement).take();
  }
}

function newWatch(): Heap<Watched> {
  return new Heap<Watched>((a, b) => (a.at === b.at ? a.fence < b.fence : a.at < b.at));
}

function isAlone(module: ModuleRecord, fence: Fence): boolean {
  return module.phase === 'claimed' && module.fence === fence && !module.hedged;
}
