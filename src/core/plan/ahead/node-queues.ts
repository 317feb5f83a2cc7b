/**
 * What one planner call knows about the queues of the nodes: how much each may hold, and which
 * waiting modules it must yield to.
 */
import type { Requirement } from '../../cell/spec/matching.ts';
import { isQueued } from '../../cell/state/scheduling/queued-ahead.ts';
import { queuedPerSlotMax, sessionFits } from '../../cell/state/scheduling/node-capacity.ts';
import type { CellState, ModuleRecord, RunRecord } from '../../cell/state/state.ts';
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import { mutant } from '../../lib/mutants.ts';
import { AHEAD_MS, QUEUED_PER_NODE_MAX, SHORT_MODULE_MS_MAX } from '../limits.ts';
import { hasFreeGpus, type NodeCapacity } from '../placement.ts';
import { hasDependents, isLargeItem, shortMsMax, type ShortModules } from './short-modules.ts';

/** Ready modules that wait for capacity, and that other modules must not be queued in front of. */
export interface Waiter {
  readonly requirement: Requirement;
  readonly level: number;
  /**
   * Whether the modules need a free slot, because they cannot be claimed ahead. They would never
   * get one beside a queue, so queues of the same priority yield too.
   */
  readonly needsSlot: boolean;
  /**
   * Whether they are all retries of short modules. Queues of their priority and user then just run
   * empty, because a few failures would otherwise have every queue recalled all the time.
   */
  readonly canWait?: boolean;
  /** It is undefined for a waiter that stands for many runs. */
  readonly run: RunRecord | undefined;
  /** Queues of the same priority yield to another user, or they would take that user's slots. */
  readonly user: string;
}

/** The resources of a node that long modules hold. They will not serve its queue. */
interface Held {
  milliCpu: number;
  memory: number;
  /** The CPU of the short modules that will not end soon. Nothing is queued behind them yet. */
  busyMilliCpu: number;
  /** Whether the node has recently started a module with dependents. */
  awaitsDependents: boolean;
}

export interface NodeQueuesInit {
  readonly state: CellState;
  readonly now: number;
  readonly short: ShortModules;
  /** Whether a module has a proposed result, so that its resources already count as free. */
  readonly isEnding: (module: ModuleRecord) => boolean;
}

export class NodeQueues {
  readonly waiters: Waiter[] = [];
  private readonly init: NodeQueuesInit;
  private readonly held = new Map<NodeCapacity, Held>();

  constructor(init: NodeQueuesInit) {
    this.init = init;
  }

  /** Whether the node's queue has space for one more module of this size and duration. */
  hasSpace(capacity: NodeCapacity, requirement: Requirement, durationMs: number): boolean {
    const { milliCpu } = requirement;
    const depthMax = queuedPerSlotMax(this.init.state);
    const depth = Math.min(depthMax, Math.ceil(AHEAD_MS / Math.max(1, durationMs)));
    const excess = milliCpu - capacity.milliCpu;
    // These bounds spare the scan of the node's claims while its queue is full.
    if (excess > capacity.totalMilliCpu * depth || excess > QUEUED_PER_NODE_MAX * milliCpu)
      return false;
    const held = this.heldOn(capacity);
    const wanted = capacity.totalMilliCpu - held.milliCpu + excess;
    const serving = this.servingCpu(capacity, requirement);
    return !held.awaitsDependents && wanted <= serving + (serving - held.busyMilliCpu) * depth;
  }

  /** Whether long modules leave the node no capacity for queued modules of this size. */
  isStuck(capacity: NodeCapacity, requirement: Requirement): boolean {
    return this.servingCpu(capacity, requirement) === 0;
  }

  /** Returns the waiters that a module of this priority and run would delay on the node. */
  delayedBy(capacity: NodeCapacity, priority: number, run: RunRecord): Waiter[] {
    const { hooks } = this.init.state;
    if (mutant(hooks, 'queue-ignores-priority')) return [];
    const isOther = (user: string): boolean =>
      user !== run.user && !mutant(hooks, 'queue-ignores-users');
    return this.waiters.filter(
      ({ requirement, level, needsSlot, user }) =>
        (level > priority || (level === priority && (needsSlot || isOther(user)))) &&
        sessionFits(capacity.record, requirement) &&
        (!requirement.usesGpus || hasFreeGpus(capacity, requirement)),
    );
  }

  /** Returns the CPU that modules of this size can use at once beside the node's long modules. */
  private servingCpu(capacity: NodeCapacity, { milliCpu, memory }: Requirement): number {
    const held = this.heldOn(capacity);
    const byCpu = (capacity.totalMilliCpu - held.milliCpu) / milliCpu;
    const byMemory =
      memory === 0 ? Infinity : (capacity.record.capabilities.memory - held.memory) / memory;
    return Math.max(0, Math.floor(Math.min(byCpu, byMemory))) * milliCpu;
  }

  private heldOn(capacity: NodeCapacity): Held {
    return getOrCreate(this.held, capacity, () => {
      const { state, now, short, isEnding } = this.init;
      const held: Held = { milliCpu: 0, memory: 0, busyMilliCpu: 0, awaitsDependents: false };
      for (const [fence, module] of capacity.record.claims) {
        if (isQueued(module) || isEnding(module) || state.awaitingCopies.has(fence)) continue;
        const ageMs = now - module.startedAt;
        const isRecent = ageMs <= shortMsMax(module);
        held.awaitsDependents ||= isRecent && hasDependents(module);
        const durationMs = isRecent ? short.durationMs(state, module) : undefined;
        if (durationMs === undefined) {
          held.milliCpu += module.requirement.milliCpu;
          held.memory += module.requirement.memory;
        } else if (durationMs - ageMs > SHORT_MODULE_MS_MAX && isLargeItem(module))
          held.busyMilliCpu += module.requirement.milliCpu;
      }
      return held;
    });
  }
}
