/**
 * Selects a node for a module. Among the nodes that meet its requirements and have capacity, it
 * prefers the earliest finish, then the placement policy's choice, and then the lowest load.
 */
import { sessionFits } from '../cell/state/scheduling/node-capacity.ts';
import { gpusOn, MILLI, totalMilliCpu, type Requirement } from '../cell/spec/matching.ts';
import type { GpuHolder } from '../../records/gpus.ts';
import type { CellState, ModuleRecord, SessionRecord } from '../cell/state/state.ts';
import { Heap } from '../lib/collections/heap.ts';
import type { NodeId, SessionId } from '../lib/ids.ts';
import { knownSpeed } from './estimates.ts';
import { FreeGpus } from './gpus/free-gpus.ts';
import type { Reservation } from './reservations.ts';
import { AHEAD_SLOTS_MAX } from './limits.ts';

/** The leader's latest view of a session that can be given work. */
export interface PlannableSession {
  readonly session: SessionId;
  /**
   * Total CPU slots that the node currently offers, capped by its capabilities; 0 while it is
   * stopping.
   */
  readonly slots: number;
  /** The gossiped 1-minute load average divided by the number of cores. */
  readonly load: number;
  /**
   * The node's measured download rate for blobs, in bytes per second.
   * @default not measured
   */
  readonly bytesPerSecond?: number;
  /**
   * The GPUs that the node last reported as in use.
   * @default none
   */
  readonly gpuHolders?: readonly GpuHolder[] | undefined;
  /**
   * Whether the node's version can queue claims.
   * @default false
   */
  readonly canQueue?: boolean;
}

/** The free capacity of one node during one planner call. It only decreases within a call. */
export interface NodeCapacity {
  readonly record: SessionRecord;
  readonly totalMilliCpu: number;
  readonly load: number;
  /** The node's measured download rate, or a default until it has been measured. */
  readonly bytesPerSecond: number;
  /**
   * Whether modules keep failing on this node. If so, the node is used only for modules that no
   * other node can run.
   */
  readonly isAvoided: boolean;
  /** Whether the node takes claims ahead. It does not while it offers fewer slots than it has. */
  readonly hasQueue: boolean;
  /** The placement policy prefers lower ranks (`NodeRanks`). It never decreases within a call. */
  rank: number;
  milliCpu: number;
  memory: number;
  /** Undefined if the node has no GPUs. */
  readonly gpus: FreeGpus | undefined;
}

/**
 * Computes the free capacity of a session, or returns undefined if it cannot be given work.
 * @param isAvoided See FailingNodes.
 * @param reserved Capacity taken by claims that are not yet applied.
 * @param freed Capacity released by results that are not yet applied.
 * @param isEnding Whether a module has such a result.
 */
export function capacityOf(
  state: CellState,
  session: PlannableSession,
  isAvoided: (node: NodeId) => boolean,
  reserved?: Reservation,
  freed?: Reservation,
  isEnding?: (module: ModuleRecord) => boolean,
): NodeCapacity | undefined {
  const record = state.sessions.get(session.session);
  if (record === undefined || state.drained.has(record.nodeId) || !(session.slots > 0))
    return undefined;
  const total = Math.min(totalMilliCpu(record.capabilities), Math.round(session.slots * MILLI));
  return {
    record,
    totalMilliCpu: total,
    load: session.load,
    bytesPerSecond: knownSpeed(session.bytesPerSecond ?? 0),
    isAvoided: isAvoided(record.nodeId),
    hasQueue: takesQueue(session) && total === totalMilliCpu(record.capabilities),
    rank: 0,
    milliCpu: total - record.milliCpuUsed - (reserved?.milliCpu ?? 0) + (freed?.milliCpu ?? 0),
    memory:
      record.capabilities.memory -
      record.memoryUsed -
      (reserved?.memory ?? 0) +
      (freed?.memory ?? 0),
    gpus:
      record.capabilities.gpuDevices &&
      new FreeGpus(state, record, {
        holders: session.gpuHolders,
        pending: reserved?.withGpus,
        isEnding,
      }),
  };
}

/** Prevents further placements on this node during the current planner call. */
export function closeCapacity(capacity: NodeCapacity): void {
  capacity.milliCpu = -Infinity;
}

export function isOpen(capacity: NodeCapacity): boolean {
  return capacity.milliCpu !== -Infinity;
}

export function hasCapacity(capacity: NodeCapacity, requirement: Requirement): boolean {
  const { milliCpu, memory, usesGpus } = requirement;
  return (
    milliCpu <= capacity.milliCpu &&
    (memory === 0 || memory <= capacity.memory) &&
    (!usesGpus || hasFreeGpus(capacity, requirement))
  );
}

export function hasFreeGpus({ record, gpus }: NodeCapacity, requirement: Requirement): boolean {
  const request = gpusOn(requirement, record.capabilities);
  return request === undefined || (gpus?.countFor(request) ?? 0) >= request.count;
}

/**
 * A total order on nodes: lowest rank, then lowest fraction of slots in use, then lowest gossiped
 * load, then oldest session.
 */
function isPreferred(a: NodeCapacity, b: NodeCapacity): boolean {
  if (a.rank !== b.rank) return a.rank < b.rank;
  const difference = a.milliCpu * b.totalMilliCpu - b.milliCpu * a.totalMilliCpu;
  return difference === 0 ? isCalmer(a, b) : difference > 0;
}

function isCalmer(a: NodeCapacity, b: NodeCapacity): boolean {
  return a.load === b.load ? a.record.id < b.record.id : a.load < b.load;
}

/** A candidate node and the time until the module could start there. */
export interface Offer {
  readonly capacity: NodeCapacity;
  readonly startsInMs: number;
}

/** The per-node costs of placing one module. */
export interface PlacementCosts {
  /** Returns how many executions of the module failed or were lost on the node. */
  failures(capacity: NodeCapacity): number;
  /** Returns the time that the node would need to fetch the module's inputs. */
  ms(capacity: NodeCapacity): number;
  bytes(capacity: NodeCapacity): number;
}

interface Choice {
  readonly capacity: NodeCapacity;
  /** The heap key: the node's rank and free CPU when this entry was last positioned in the heap. */
  rank: number;
  milliCpu: number;
}

/**
 * Orders heap entries by the key recorded in each entry. The node's current value cannot be
 * used, because modules with other requirements change it without updating this heap.
 */
function firstChoice(a: Choice, b: Choice): boolean {
  if (a.rank !== b.rank) return a.rank < b.rank;
  const difference = a.milliCpu * b.capacity.totalMilliCpu - b.milliCpu * a.capacity.totalMilliCpu;
  return difference === 0 ? isCalmer(a.capacity, b.capacity) : difference > 0;
}

function isNearer(a: NodeCapacity, b: NodeCapacity, moves: PlacementCosts): boolean {
  const difference = moves.bytes(a) - moves.bytes(b);
  return difference === 0 ? isPreferred(a, b) : difference < 0;
}

/** The nodes that meet one requirement, best first. Valid for one planner call. */
export class Choices {
  private readonly capacities: readonly NodeCapacity[];
  /** The nodes that had capacity when this object was created. */
  private readonly open: readonly NodeCapacity[];
  /** The cached result of `all()`. */
  private fitting: readonly NodeCapacity[] | undefined;
  private readonly heap: Heap<Choice>;
  private readonly requirement: Requirement;

  /**
   * @param isAvoided Identifies nodes that are used only if no other node meets the requirement.
   */
  constructor(
    capacities: readonly NodeCapacity[],
    requirement: Requirement,
    isAvoided: (capacity: NodeCapacity) => boolean = (capacity) => capacity.isAvoided,
  ) {
    this.requirement = requirement;
    const isUsable = (capacity: NodeCapacity): boolean =>
      !isAvoided(capacity) && sessionFits(capacity.record, requirement);
    this.capacities =
      capacities.some(isAvoided) && capacities.some(isUsable)
        ? capacities.filter(isUsable)
        : capacities;
    this.open = this.capacities.filter(
      (capacity) => hasCapacity(capacity, requirement) && sessionFits(capacity.record, requirement),
    );
    this.heap = new Heap(
      firstChoice,
      this.open.map((capacity): Choice => ({
        capacity,
        rank: capacity.rank,
        milliCpu: capacity.milliCpu,
      })),
    );
  }

  /** Returns the nodes that meet the requirement, whether or not they have capacity. */
  all(): readonly NodeCapacity[] {
    return (this.fitting ??= this.capacities.filter(({ record }) =>
      sessionFits(record, this.requirement),
    ));
  }

  /**
   * Returns the best node with capacity. Nodes are compared by fewest failures of this module, then
   * earliest arrival of the inputs, then fewest bytes to fetch, then lowest rank and load.
   */
  nearest(moves: PlacementCosts): Offer | undefined {
    let best: NodeCapacity | undefined;
    let failures = Infinity;
    let startsInMs = Infinity;
    for (const capacity of this.open) {
      if (!hasCapacity(capacity, this.requirement)) continue;
      const failed = moves.failures(capacity);
      if (failed > failures) continue;
      const moveMs = moves.ms(capacity);
      if (
        failed === failures &&
        (moveMs > startsInMs ||
          (moveMs === startsInMs && best !== undefined && !isNearer(capacity, best, moves)))
      )
        continue;
      best = capacity;
      failures = failed;
      startsInMs = moveMs;
    }
    return best === undefined ? undefined : { capacity: best, startsInMs };
  }

  /**
   * Returns the full node where the module could start soonest. Ties go to the oldest session.
   * @param beforeMs A node is considered only if the module could start there in less than this
   * time.
   * @param waitMs Returns the time until a node has capacity.
   */
  nearestFull(
    moves: PlacementCosts,
    beforeMs: number,
    waitMs: (capacity: NodeCapacity) => number,
  ): Offer | undefined {
    let best: NodeCapacity | undefined;
    let startsInMs = beforeMs;
    for (const capacity of this.all()) {
      const moveMs = moves.ms(capacity);
      // Computing the wait is expensive, so skip nodes that cannot win.
      if (moveMs > startsInMs || hasCapacity(capacity, this.requirement)) continue;
      const sumMs = waitMs(capacity) + moveMs;
      if (
        sumMs > startsInMs ||
        (sumMs === startsInMs && (best === undefined || best.record.id < capacity.record.id))
      )
        continue;
      best = capacity;
      startsInMs = sumMs;
    }
    return best === undefined ? undefined : { capacity: best, startsInMs };
  }

  /**
   * Reserves capacity for one module on the best node, or returns undefined if no node has
   * capacity. Once it returns undefined, it does so until this planner call ends.
   */
  take(): NodeCapacity | undefined {
    const capacity = this.best();
    return capacity && this.use(capacity);
  }

  /** Returns the node that `take` would choose, without reserving capacity. */
  best(): NodeCapacity | undefined {
    for (let top = this.heap.peek(); top !== undefined; top = this.heap.peek()) {
      const { capacity } = top;
      // Capacity only decreases during a planner call, so a full node can be dropped from the heap
      // permanently.
      if (!hasCapacity(capacity, this.requirement)) this.heap.pop();
      else if (top.milliCpu === capacity.milliCpu && top.rank === capacity.rank) return capacity;
      else {
        top.rank = capacity.rank;
        top.milliCpu = capacity.milliCpu;
        this.heap.topChanged();
      }
    }
    return undefined;
  }

  /** Returns the node if it has capacity, and is neither ranked lower nor fuller than `other`. */
  ifAsFree(node: NodeId, other: NodeCapacity): NodeCapacity | undefined {
    const capacity = this.open.find(({ record }) => record.nodeId === node);
    if (capacity === undefined || !hasCapacity(capacity, this.requirement)) return undefined;
    const isFuller =
      capacity.milliCpu * other.totalMilliCpu < other.milliCpu * capacity.totalMilliCpu;
    return isFuller || capacity.rank > other.rank ? undefined : capacity;
  }

  /** Reserves capacity for one module on this node. */
  use(capacity: NodeCapacity): NodeCapacity {
    capacity.milliCpu -= this.requirement.milliCpu;
    capacity.memory -= this.requirement.memory;
    const request = gpusOn(this.requirement, capacity.record.capabilities);
    if (request !== undefined) capacity.gpus?.take(request);
    return capacity;
  }
}

/** Whether a node's version and size allow claims ahead. */
export function takesQueue({ canQueue, slots }: PlannableSession): boolean {
  return canQueue === true && slots <= AHEAD_SLOTS_MAX;
}
