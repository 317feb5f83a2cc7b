/**
 * Decides where the next module runs. A module with small inputs goes to the node that the placement
 * policy prefers, by default the least loaded one.
 *
 * A module with large inputs goes to the node where it finishes soonest, counting the wait for
 * capacity and the time to fetch missing inputs. If that node is full, the module waits up to
 * HOLDER_WAIT_MS_MAX. Other modules are placed in the meantime, so the wait leaves no usable
 * capacity idle. A node that the module's `affinity` prefers goes before all of this.
 */
import type { PlacementPolicy } from '../../records/placement.ts';
import { placementPolicyOf } from '../cell/tables/placement.ts';
import { specOf } from '../cell/state/accessors.ts';
import { sessionFits } from '../cell/state/scheduling/node-capacity.ts';
import { isFinal, type CellState, type ModuleRecord } from '../cell/state/state.ts';
import type { ResultItem } from '../cell/spec/types.ts';
import type { NodeId } from '../lib/ids.ts';
import { trimOldest } from '../lib/collections/trim-oldest.ts';
import { mutant } from '../lib/mutants.ts';
import { preferenceOf, type AffinityVerdict, type Preference } from './affinity.ts';
import { Backlog, remainingMs, type Release } from './backlog.ts';
import type { Estimate } from './estimates.ts';
import type { FailingNodes } from './failing-nodes.ts';
import type { PendingResults } from './pending-results.ts';
import {
  ELSEWHERE_WAIT_MS_MAX,
  HOLDER_RECHECK_MS,
  HOLDER_WAIT_MS_MAX,
  HOLDER_WAITS_MAX,
  MOVE_MS_MIN,
  PLACEMENT_NODES_MAX,
  PLACEMENTS_MAX,
} from './limits.ts';
import {
  FetchedFiles,
  inputLocations,
  missingBytes,
  moveTimeMs,
  type InputLocations,
} from './locality.ts';
import { gpusOn } from '../cell/spec/matching.ts';
import {
  Choices,
  hasCapacity,
  hasFreeGpus,
  type PlacementCosts,
  type NodeCapacity,
  type Offer,
} from './placement.ts';
import type { Proposals } from './proposals.ts';
import type { Queue } from './queues.ts';
import type { ReadyModules } from './ready.ts';
import { preferKeeper, pullLocalItem } from './spread/local-items.ts';
import type { Spreads } from './spread/spreads.ts';
import { triedNodes } from './tried.ts';
import { isQueued } from '../cell/state/scheduling/queued-ahead.ts';

export interface NodeEstimate extends Estimate {
  readonly node: string;
  readonly nodeId: NodeId;
}

/** A placement decision and the alternatives that were considered. */
export interface Placement {
  /** Wall-clock ms of the decision. For a running module, this is the time of its claim. */
  readonly at: number;
  /** The chosen node, or '' if no node meets the requirements. */
  readonly nodeId: NodeId | '';
  /**
   * Whether the module is waiting for the chosen node, which is full, although other nodes have
   * capacity.
   */
  readonly waits: boolean;
  /**
   * Whether the module has failed on every free node. If so, it either waits for another node or
   * runs on one of the free nodes anyway.
   */
  readonly hasFailed: boolean;
  /** How long the module has waited for a better node. */
  readonly waitedMs: number;
  /** Total size of the module's inputs. */
  readonly inputBytes: number;
  /**
   * Whether the inputs are large enough to compare nodes by locality. If not, `policy` chooses
   * among the nodes with capacity.
   */
  readonly isCompared: boolean;
  readonly policy: PlacementPolicy;
  /** The candidate nodes, sorted by total estimated time. Large clusters list only a subset. */
  readonly nodes: readonly NodeEstimate[];
  /** Set if the module has `affinity`. */
  readonly affinity?: (Preference & { readonly verdict: AffinityVerdict }) | undefined;
}

/** State shared by all placements within one planner call. */
export interface PlanContext {
  readonly state: CellState;
  readonly now: number;
  readonly policy: PlacementPolicy;
  readonly rooms: readonly NodeCapacity[];
  readonly failing: FailingNodes;
  /**
   * `avoiding` names the pipelines that keep failing on some node. `narrowed` caches the nodes that
   * those pipelines may still use, by pipeline and requirement.
   */
  readonly avoiding: Set<string>;
  readonly narrowed: Map<string, Choices>;
  /**
   * The smallest input size that affects placement, derived from the download rate of the slowest
   * node.
   */
  readonly bytesMin: number;
  readonly backlogs: Map<NodeCapacity, Backlog>;
  /** Number of modules left waiting for a better node in this call. */
  waits: number;
}

interface Decision {
  readonly room: NodeCapacity;
  readonly waits: boolean;
  readonly hasFailed: boolean;
  readonly affinity?: Placement['affinity'];
}

interface Wait {
  readonly since: number;
  places: InputLocations;
  lookedAt: number;
}

export function newPlanContext(
  state: CellState,
  now: number,
  rooms: readonly NodeCapacity[],
  failing: FailingNodes,
): PlanContext {
  const slowest = rooms.reduce(
    (least, { bytesPerSecond }) => Math.min(least, bytesPerSecond),
    Infinity,
  );
  return {
    state,
    now,
    policy: placementPolicyOf(state),
    rooms,
    failing,
    avoiding: failing.avoiding(now),
    narrowed: new Map(),
    bytesMin: (slowest * MOVE_MS_MIN) / 1000,
    backlogs: new Map(),
    waits: 0,
  };
}

export class Placer {
  /**
   * Proposed results that have artifacts. Until they are applied, the log does not show where those
   * artifacts are.
   */
  readonly arriving = new Map<ModuleRecord, ResultItem>();
  private readonly fetched = new FetchedFiles();
  private readonly placements = new Map<ModuleRecord, Placement>();
  private waits = new WeakMap<ModuleRecord, Wait>();
  private readonly proposals: Proposals;
  private readonly ready: ReadyModules;
  private readonly foresight: PendingResults;
  private readonly spreads: Spreads;

  constructor(
    proposals: Proposals,
    ready: ReadyModules,
    foresight: PendingResults,
    spreads: Spreads,
  ) {
    this.proposals = proposals;
    this.ready = ready;
    this.foresight = foresight;
    this.spreads = spreads;
  }

  clear(): void {
    this.arriving.clear();
    this.fetched.clear();
    this.placements.clear();
    this.waits = new WeakMap();
  }

  /** Records that the module runs or ran on this node, which therefore has its inputs. */
  executes(module: ModuleRecord, node: NodeId): void {
    this.waits.delete(module);
    // If this planner did not place the module, assume that its inputs have already arrived.
    this.fetched.add(module, node, module.startedAt, this.arriving);
  }

  /** Discards the placement record of a module that is no longer running. */
  ended(module: ModuleRecord): void {
    this.placements.delete(module);
  }

  forgetEnded(): void {
    for (const module of this.placements.keys()) if (isFinal(module.phase)) this.ended(module);
  }

  /**
   * Chooses a node for the module and reserves capacity there.
   * @returns 'wait' if the module should wait for a full node, or undefined if no node has
   * capacity.
   */
  chooseNode(
    look: PlanContext,
    choices: Choices,
    module: ModuleRecord,
  ): NodeCapacity | 'wait' | undefined {
    const places = this.placesOf(look, module);
    const compared = isCompared(look, places) || specOf(module).affinity !== undefined;
    const spread = this.spreads.ofItem(module);
    const orKeeper = (room: NodeCapacity): NodeCapacity =>
      spread === undefined ? room : preferKeeper(spread, module, places, choices, room);
    if (!compared) {
      const room = choices.best();
      if (room === undefined || costsOn(look, module, places).failures(room) === 0)
        return room && choices.use(orKeeper(room));
    }
    const decision = this.decide(look, choices, module, places);
    if (decision === undefined) return undefined;
    if (decision.waits) {
      this.wait(look, module, places, decision.room);
      return 'wait';
    }
    const room = orKeeper(decision.room);
    if (!compared) return choices.use(room);
    this.placements.set(
      module,
      this.compared(look, choices, module, places, { ...decision, room }),
    );
    trimOldest(this.placements, PLACEMENTS_MAX);
    return choices.use(room);
  }

  /**
   * Returns the module that gets the capacity reserved for the queue's first: that one, or a later
   * item whose file the node keeps. Pass it to `ReadyModules.take`.
   */
  chooseModule({ state, now }: PlanContext, queue: Queue, room: NodeCapacity): ModuleRecord {
    const first = queue.modules.peek()!;
    const spread = this.spreads.ofItem(first);
    const local = spread && pullLocalItem(state, now, spread, queue, room.record.nodeId);
    if (local === undefined) return first;
    const placement = this.placements.get(first);
    this.placements.delete(first);
    if (placement !== undefined) this.placements.set(local, placement);
    return local;
  }

  /** Updates the node's backlog and fetched files after a module was placed on it. */
  placed(look: PlanContext, module: ModuleRecord, room: NodeCapacity): void {
    look.backlogs.get(room)?.begin(module.requirement, this.lastsMs(look, module, room));
    if (this.placements.has(module))
      this.fetched.add(
        module,
        room.record.nodeId,
        look.now + this.movesMs(module, room),
        this.arriving,
      );
  }

  /**
   * Returns a module's placement for display. For a running module, this is the decision recorded
   * when it was claimed. Otherwise it is the decision that would be made now.
   */
  placement(look: PlanContext, module: ModuleRecord): Placement | undefined {
    if (module.phase === 'claimed') return this.placements.get(module);
    const places = this.placesOf(look, module);
    const choices = choicesFor(look, module);
    return this.compared(
      look,
      choices,
      module,
      places,
      this.expected(look, choices, module, places),
    );
  }

  /** Whether no other node has much more of the module's inputs than this one. */
  isNearest(look: PlanContext, module: ModuleRecord, { record }: NodeCapacity): boolean {
    const { here } = this.placesOf(look, module);
    const own = here.get(record.nodeId) ?? 0;
    return [...here.values()].every((bytes) => bytes - own < look.bytesMin);
  }

  /** Whether the module is waiting, or has waited, for a better node. */
  hasWaited(module: ModuleRecord): boolean {
    return this.waits.has(module);
  }

  private expected(
    look: PlanContext,
    choices: Choices,
    module: ModuleRecord,
    places: InputLocations,
  ): Decision | undefined {
    const decision = this.decide(look, choices, module, places);
    if (decision !== undefined) return decision;
    const moves = movesTo(look, module, places);
    const first = choices.nearestFull(moves, Infinity, (full) =>
      this.waitMs(look, full, module),
    )?.room;
    return first && { room: first, waits: false, hasFailed: false };
  }

  /**
   * Decides between the best free node and waiting for a full one. Returns undefined if no node has
   * capacity.
   */
  private decide(
    look: PlanContext,
    choices: Choices,
    module: ModuleRecord,
    places: InputLocations,
  ): Decision | undefined {
    const moves = costsOn(look, module, places);
    const open = choices.nearest(moves);
    if (open === undefined) return undefined;
    const waitedMs = look.now - (this.waits.get(module)?.since ?? look.now);
    const preference = preferenceOf(module);
    if (preference === undefined) return this.soonest(look, choices, module, moves, open, waitedMs);
    const { verdict, room } = this.preferred(look, choices, module, moves, preference, waitedMs);
    const decision =
      room === undefined
        ? this.soonest(look, choices, module, moves, open, waitedMs)
        : { room, waits: verdict === 'waits', hasFailed: false };
    return { ...decision, affinity: { ...preference, verdict } };
  }

  /** Chooses among the nodes that the module's `affinity` prefers, or says why none is chosen. */
  private preferred(
    look: PlanContext,
    choices: Choices,
    module: ModuleRecord,
    moves: PlacementCosts,
    { nodes, waitMs }: Preference,
    waitedMs: number,
  ): { readonly verdict: AffinityVerdict; readonly room?: NodeCapacity } {
    if (nodes.size === 0) return { verdict: 'not-run' };
    const suitable = choices
      .all()
      .filter(
        ({ record, totalMilliCpu }) =>
          nodes.has(record.nodeId) && totalMilliCpu >= module.requirement.milliCpu,
      );
    if (suitable.length === 0) return { verdict: 'unavailable' };
    const untried = suitable.filter((room) => moves.failures(room) === 0);
    if (untried.length === 0) return { verdict: 'failed' };
    const preferred = new Choices(untried, module.requirement);
    const open = preferred.nearest(moves);
    if (open !== undefined) return { verdict: 'met', room: open.room };
    if (waitedMs >= waitMs || look.waits >= HOLDER_WAITS_MAX) return { verdict: 'busy' };
    // There is no estimate for a node that the first claims of a new run have reserved.
    const full = preferred.nearestFull(moves, Infinity, (room) => this.waitMs(look, room, module));
    return { verdict: 'waits', room: full?.room ?? untried[0]! };
  }

  /** Decides between the best free node, `open`, and a full one where the module starts sooner. */
  private soonest(
    look: PlanContext,
    choices: Choices,
    module: ModuleRecord,
    moves: PlacementCosts,
    open: Offer,
    waitedMs: number,
  ): Decision {
    const hasFailed = moves.failures(open.room) > 0;
    const patienceMs = (hasFailed ? ELSEWHERE_WAIT_MS_MAX : HOLDER_WAIT_MS_MAX) - waitedMs;
    const waitMs = (room: NodeCapacity): number => {
      if (moves.failures(room) > 0) return Infinity;
      const ms = this.waitMs(look, room, module);
      return hasFailed && ms > patienceMs ? Infinity : ms;
    };
    const mayWait =
      (hasFailed || open.startsInMs > 0) && look.waits < HOLDER_WAITS_MAX && patienceMs > 0;
    const full = mayWait
      ? choices.nearestFull(moves, hasFailed ? Infinity : open.startsInMs, waitMs)
      : undefined;
    return full === undefined
      ? { room: open.room, waits: false, hasFailed }
      : { room: full.room, waits: true, hasFailed };
  }

  private wait(
    look: PlanContext,
    module: ModuleRecord,
    places: InputLocations,
    room: NodeCapacity,
  ): void {
    if (!this.waits.has(module))
      this.waits.set(module, { since: look.now, places, lookedAt: look.now });
    look.waits++;
    const backlog = this.backlogOf(look, room);
    backlog.queue(
      module.requirement,
      this.waitMs(look, room, module),
      costsOn(look, module, places).ms(room) + this.ready.expectedMs(look.state, module),
    );
  }

  /**
   * Locates the inputs of a module. The result is cached briefly for a waiting module, because the
   * module may have many inputs and every planner call looks them up.
   */
  private placesOf({ now }: PlanContext, module: ModuleRecord): InputLocations {
    const wait = this.waits.get(module);
    if (wait !== undefined && now - wait.lookedAt < HOLDER_RECHECK_MS) return wait.places;
    const places = inputLocations(module, this.arriving, this.fetched);
    if (wait !== undefined) Object.assign(wait, { places, lookedAt: now });
    return places;
  }

  /** Estimates the time until a full node has capacity for the module. */
  private waitMs(look: PlanContext, room: NodeCapacity, { requirement }: ModuleRecord): number {
    const waitMs = this.backlogOf(look, room).waitMs(requirement);
    if (!requirement.usesGpus || hasFreeGpus(room, requirement)) return waitMs;
    const { capabilities } = room.record;
    const request = gpusOn(requirement, capabilities)!;
    let lacking = request.count - (room.gpus?.countFor(request) ?? 0);
    // This assumes that the released devices are large enough.
    for (const release of this.releasesOf(look, room).sort((a, b) => a.inMs - b.inMs)) {
      lacking -= release.gpus ?? 0;
      if (lacking <= 0) return Math.max(waitMs, release.inMs);
    }
    return Infinity;
  }

  private backlogOf(look: PlanContext, room: NodeCapacity): Backlog {
    let backlog = look.backlogs.get(room);
    if (backlog === undefined)
      look.backlogs.set(room, (backlog = new Backlog(room, this.releasesOf(look, room))));
    return backlog;
  }

  /** Lists the expected capacity releases on a node, for both applied and proposed claims. */
  private releasesOf(look: PlanContext, room: NodeCapacity): Release[] {
    const releases: Release[] = [];
    const { capabilities } = room.record;
    for (const [fence, module] of room.record.claims) {
      const { milliCpu, memory } = module.requirement;
      // Skip claims that have finished. Their capacity is already counted as free.
      if (this.foresight.isEnding(module) || look.state.awaitingCopies.has(fence)) continue;
      const claim = module.hedge?.fence === fence ? module.hedge : module;
      const startedAt = isQueued(module) ? look.now : claim.startedAt;
      releases.push({
        inMs: remainingMs(look.now, startedAt, this.lastsMs(look, module, room)),
        milliCpu,
        memory,
        gpus: gpusOn(module.requirement, capabilities)?.count,
      });
    }
    for (const { module, holding } of this.proposals.ofSession(room.record.id)) {
      const { milliCpu, memory } = holding.requirement;
      const gpus = gpusOn(holding.requirement, capabilities)?.count;
      releases.push({ inMs: this.lastsMs(look, module, room), milliCpu, memory, gpus });
    }
    return releases;
  }

  /** Estimates the time from claim to completion, including fetching the inputs. */
  private lastsMs({ state }: PlanContext, module: ModuleRecord, room: NodeCapacity): number {
    return this.movesMs(module, room) + this.ready.expectedMs(state, module);
  }

  /** Returns the fetch time that was estimated when the module was placed on this node. */
  private movesMs(module: ModuleRecord, room: NodeCapacity): number {
    return (
      this.placements.get(module)?.nodes.find(({ nodeId }) => nodeId === room.record.nodeId)
        ?.moveMs ?? 0
    );
  }

  private compared(
    look: PlanContext,
    choices: Choices,
    module: ModuleRecord,
    places: InputLocations,
    decision: Decision | undefined,
  ): Placement {
    const { requirement } = module;
    const predictedMs = this.ready.expectedMs(look.state, module);
    const moves = movesTo(look, module, places);
    const isMany = look.rooms.length > PLACEMENT_NODES_MAX;
    const nodes: NodeEstimate[] = [];
    for (const room of choices.all()) {
      const { nodeId, name: node } = room.record;
      if (
        isMany &&
        room !== decision?.room &&
        (nodes.length >= PLACEMENT_NODES_MAX || !places.here.has(nodeId))
      )
        continue;
      const waitMs = hasCapacity(room, requirement) ? 0 : this.waitMs(look, room, module);
      const moveMs = moves.ms(room);
      nodes.push({
        node,
        nodeId,
        waitMs,
        bytes: moves.bytes(room),
        bytesPerSecond: room.bytesPerSecond,
        moveMs,
        predictedMs,
        sumMs: waitMs + moveMs + predictedMs,
      });
    }
    nodes.sort((a, b) => a.sumMs - b.sumMs);
    const since = this.waits.get(module)?.since;
    return {
      at: look.now,
      nodeId: decision?.room.record.nodeId ?? '',
      waits: decision?.waits ?? false,
      hasFailed: decision?.hasFailed ?? false,
      waitedMs: since === undefined ? 0 : look.now - since,
      inputBytes: places.totalBytes,
      isCompared: isCompared(look, places),
      policy: look.policy,
      nodes,
      affinity: decision?.affinity,
    };
  }
}

/**
 * Returns the names of the free nodes that the module avoids because modules keep failing on them.
 * The list is empty unless every free node is avoided and some other node meets the module's
 * requirements.
 */
export function onlyAvoided(
  { rooms, failing, now }: PlanContext,
  { requirement, run }: ModuleRecord,
): readonly string[] {
  const fitting = rooms.filter(({ record }) => sessionFits(record, requirement));
  const isAvoided = (room: NodeCapacity): boolean =>
    room.isAvoided || failing.avoids(room.record.nodeId, run.spec.name, now);
  const open = fitting.filter((room) => hasCapacity(room, requirement));
  return open.every(isAvoided) && !fitting.every(isAvoided)
    ? open.map(({ record }) => record.name)
    : [];
}

/**
 * Returns the candidate nodes for a module. Nodes where its pipeline keeps failing are excluded,
 * unless no other node can run the module.
 */
export function choicesFor({ rooms, failing, now }: PlanContext, module: ModuleRecord): Choices {
  const { name } = module.run.spec;
  return new Choices(
    rooms,
    module.requirement,
    (room) => room.isAvoided || failing.avoids(room.record.nodeId, name, now),
  );
}

/**
 * Returns the per-node costs of placing a module. Fetching counts as free if the inputs are too
 * small to affect placement.
 */
function costsOn(look: PlanContext, module: ModuleRecord, places: InputLocations): PlacementCosts {
  const moves = movesTo(look, module, places);
  return isCompared(look, places) ? moves : { ...moves, ms: () => 0, bytes: () => 0 };
}

function movesTo(
  { state, now }: PlanContext,
  module: ModuleRecord,
  places: InputLocations,
): PlacementCosts {
  const tried = mutant(state.hooks, 'retry-anywhere')
    ? new Map<NodeId, number>()
    : triedNodes(module);
  return {
    failures: ({ record }) => tried.get(record.nodeId) ?? 0,
    ms: ({ record, bytesPerSecond }) => moveTimeMs(places, record.nodeId, bytesPerSecond, now),
    bytes: ({ record }) => missingBytes(places, record.nodeId),
  };
}

function isCompared({ bytesMin }: PlanContext, { totalBytes }: InputLocations): boolean {
  return totalBytes > 0 && totalBytes >= bytesMin;
}
