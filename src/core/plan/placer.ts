/**
 * Decides where the next module runs. A module with small inputs goes to the node that the placement
 * policy prefers, by default the least loaded one.
 *
 * A module with large inputs goes to the node where it finishes soonest, counting the wait for
 * capacity and the time to fetch missing inputs. If that node is full, the module waits up to
 * HOLDER_WAIT_MS_MAX. Other modules are placed in the meantime, so the wait leaves no usable
 * capacity idle. A node that the module's `affinity` prefers goes before all of this.
 *
 * The items of a batch are not set aside one by one. A forecast of the whole batch says which nodes
 * may take the next one (batches/DESIGN.md).
 */
import type { PlacementPolicy } from '../../records/placement.ts';
import { specOf } from '../cell/state/accessors.ts';
import { expansionOf } from '../cell/state/foreach.ts';
import { isFinal, type ModuleRecord } from '../cell/state/state.ts';
import type { ResultItem } from '../cell/spec/types.ts';
import type { NodeId } from '../lib/ids.ts';
import { getOrCreate } from '../lib/collections/get-or-create.ts';
import { trimOldest } from '../lib/collections/trim-oldest.ts';
import { mutant } from '../lib/mutants.ts';
import { preferenceOf, type AffinityVerdict, type Preference } from './affinity.ts';
import { Backlog, gpusReleasedMs, remainingMs, type Release } from './backlog.ts';
import { Batches, keepsOrder, type Batch } from './batches/batches.ts';
import { Estimator } from './batches/estimator.ts';
import type { FileSources } from './batches/file-sources.ts';
import type { Forecast, Judged, Objection } from './batches/forecast.ts';
import { estimateOn } from './demand.ts';
import type { Estimate } from './estimates.ts';
import { choicesFor, totalMilliCpuOf, type PlanContext } from './plan-context.ts';
import type { PendingResults } from './pending-results.ts';
import {
  ELSEWHERE_WAIT_MS_MAX,
  AHEAD_MS,
  FETCHED_BYTES_MIN,
  FORECAST_SLOTS_MAX,
  FORECASTS_MAX,
  HOLDER_RECHECK_MS,
  HOLDER_WAIT_MS_MAX,
  HOLDER_WAITS_MAX,
  PLACEMENT_NODES_MAX,
  PLACEMENTS_MAX,
} from './limits.ts';
import { FetchedFiles, missingBytes, type InputLocations } from './locality.ts';
import { gpusOn, MILLI } from '../cell/spec/matching.ts';
import {
  Choices,
  hasCapacity,
  hasFreeGpus,
  isOpen,
  type PlacementCosts,
  type NodeCapacity,
  type Offer,
} from './placement.ts';
import type { Proposals } from './proposals.ts';
import type { Queue } from './queues.ts';
import type { ReadyModules } from './ready.ts';
import { preferKeeper, pullLocalItem, runsAnywhere } from './spread/local-items.ts';
import type { Spreads } from './spread/spreads.ts';
import { triedNodes } from './tried.ts';
import { isQueued } from '../cell/state/scheduling/queued-ahead.ts';

export interface NodeEstimate extends Estimate {
  readonly node: string;
  readonly nodeId: NodeId;
  /** Set if the node has capacity, but the forecast of the batch passes it over. */
  readonly objection?: Objection | undefined;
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
   * Whether large files or slow nodes make it worth comparing estimates. If not, `policy` chooses
   * among the nodes with capacity.
   */
  readonly isCompared: boolean;
  readonly policy: PlacementPolicy;
  /** The candidate nodes, sorted by total estimated time. Large clusters list only a subset. */
  readonly nodes: readonly NodeEstimate[];
  /** For an item, the forecast time until the results of all waiting items are home. */
  readonly batchEndMs?: number | undefined;
  /** Set if the module has `affinity`. */
  readonly affinity?: (Preference & { readonly verdict: AffinityVerdict }) | undefined;
}

interface Decision {
  readonly room: NodeCapacity;
  readonly waits: boolean;
  readonly hasFailed: boolean;
  readonly affinity?: Placement['affinity'];
  readonly judged?: Judged;
}

interface Wait {
  readonly since: number;
  places: InputLocations;
  lookedAt: number;
}

export class Placer {
  /**
   * Proposed results that have artifacts. Until they are applied, the log does not show where those
   * artifacts are.
   */
  readonly arriving = new Map<ModuleRecord, ResultItem>();
  readonly batches: Batches;
  private readonly estimator: Estimator;
  private readonly fetched = new FetchedFiles();
  private readonly placements = new Map<ModuleRecord, Placement>();
  private waits = new WeakMap<ModuleRecord, Wait>();
  private readonly proposals: Proposals;
  private readonly foresight: PendingResults;
  private readonly spreads: Spreads;

  constructor(
    proposals: Proposals,
    ready: ReadyModules,
    foresight: PendingResults,
    spreads: Spreads,
    sources: FileSources,
  ) {
    this.proposals = proposals;
    this.foresight = foresight;
    this.spreads = spreads;
    this.batches = new Batches(sources);
    const { batches, arriving, fetched } = this;
    this.estimator = new Estimator({
      sources,
      batches,
      ready,
      proposals,
      foresight,
      arriving,
      fetched,
    });
  }

  clear(): void {
    this.arriving.clear();
    this.fetched.clear();
    this.batches.clear();
    this.estimator.transfers.clear();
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
    this.estimator.transfers.delete(module);
  }

  forgetEnded(): void {
    for (const module of this.placements.keys()) if (isFinal(module.phase)) this.ended(module);
  }

  /**
   * Chooses a node for the first module of a queue, and reserves capacity there.
   * @returns 'wait' if the module should wait for a full node, 'skip' if the whole queue should, or
   * undefined if no node has capacity.
   */
  chooseNode(
    look: PlanContext,
    choices: Choices,
    queue: Queue,
  ): NodeCapacity | 'wait' | 'skip' | undefined {
    const module = queue.modules.peek()!;
    const best = choices.best();
    if (best === undefined) return undefined;
    if (this.awaitsSizes(look, module)) return 'skip';
    const places = this.placesOf(look, module);
    const compared = this.isCompared(look, module, places) || specOf(module).affinity !== undefined;
    const spread = this.spreads.ofItem(module);
    const orKeeper = (room: NodeCapacity): NodeCapacity =>
      spread === undefined ? room : preferKeeper(spread, module, places, choices, room);
    if (!compared && failuresOf(look, module)(best) === 0) return choices.use(orKeeper(best));
    const decision = this.decide(look, choices, module, places);
    if (decision === undefined) return undefined;
    if (decision.waits && decision.judged !== undefined) return this.stall(look, queue);
    if (decision.waits) {
      this.wait(look, module, places, decision.room);
      const holdsBackOthers =
        module.item !== -1 && keepsOrder(module) && this.isInterchangeable(look, module, places);
      return holdsBackOthers ? 'skip' : 'wait';
    }
    const keeper = orKeeper(decision.room);
    const room =
      decision.judged?.verdicts.get(keeper)?.objection === undefined ? keeper : decision.room;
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
  chooseModule(look: PlanContext, queue: Queue, room: NodeCapacity): ModuleRecord {
    const { state, now } = look;
    const first = queue.modules.peek()!;
    const spread = this.spreads.ofItem(first);
    if (spread === undefined) return first;
    const suitsNode = (item: ModuleRecord): boolean =>
      !this.placements.has(first) ||
      this.judge(look, item, this.placesOf(look, item))?.verdicts.get(room)?.objection ===
        undefined;
    const local = pullLocalItem(state, now, spread, queue, room.record.nodeId, suitsNode);
    if (local === undefined) return first;
    const placement = this.placements.get(first);
    this.placements.delete(first);
    if (placement !== undefined) this.placements.set(local, placement);
    return local;
  }

  /** Updates the node's backlog and fetched files after a module was placed on it. */
  placed(look: PlanContext, module: ModuleRecord, room: NodeCapacity): void {
    if (look.lastJudged !== undefined) look.lastJudged = undefined;
    look.backlogs.get(room)?.begin(module.requirement, this.lastsMs(look, module, room));
    const batch = this.batches.of(module);
    if (batch !== undefined) {
      batch.firstClaimAt ??= look.now;
      batch.stalledSince = undefined;
    }
    const isCompared = this.placements.has(module);
    // A file that seems too small to matter may be on a link that turns out to be slow.
    if (isCompared || this.batches.bytesOf(module) >= FETCHED_BYTES_MIN)
      this.estimator.placed(look, module, room);
    if (!isCompared) return;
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

  /** Decides whether a module may wait in the queue of a full node, and records why if it may. */
  admitAhead(look: PlanContext, module: ModuleRecord, room: NodeCapacity): boolean {
    if (this.awaitsSizes(look, module)) return false;
    const places = this.placesOf(look, module);
    if (look.rooms.length < 2 || !this.isCompared(look, module, places)) return true;
    const judged = this.judge(look, module, places);
    if (judged === undefined) {
      const own = places.here.get(room.record.nodeId) ?? 0;
      const isSlow =
        look.policy === 'least-loaded' && this.batches.slownessOf(module, room.record.nodeId) > 1;
      return !isSlow && [...places.here.values()].every((bytes) => bytes - own < look.bytesMin);
    }
    if (judged.verdicts.get(room)?.objection !== undefined) return false;
    // While the links are busy anyway, a later plan decides with better knowledge and loses nothing.
    const { links, sender } = this.estimator.demand(look, module, places);
    const { nodeId } = room.record;
    const fetches = sender !== undefined && missingBytes(places, nodeId) > 0;
    if (fetches && links.fetchMs(sender, nodeId, 0) > AHEAD_MS) return false;
    const decision = { room, waits: false, hasFailed: false, judged };
    this.placements.set(
      module,
      this.compared(look, choicesFor(look, module), module, places, decision),
    );
    trimOldest(this.placements, PLACEMENTS_MAX);
    return true;
  }

  /** Returns a test of whether an idle node would bring a queued module's result home sooner. */
  soonerThanQueued(look: PlanContext, module: ModuleRecord): (idle: NodeCapacity) => boolean {
    const judged = this.judge(look, module, this.placesOf(look, module));
    if (judged === undefined) return () => true;
    const queuedMs = judged.forecast.claimsMs.get(module) ?? Infinity;
    const sooner = [...judged.verdicts].filter(
      ([, { objection, costMs }]) => objection === undefined && costMs < queuedMs,
    );
    return ({ record }) => sooner.some(([room]) => room.record === record);
  }

  /** Whether the module is waiting, or has waited, for a better node. */
  hasWaited(module: ModuleRecord): boolean {
    return this.waits.has(module) || this.batches.of(module)?.stalledSince !== undefined;
  }

  private awaitsSizes({ now }: PlanContext, module: ModuleRecord): boolean {
    return now < (this.batches.of(module)?.heldUntil ?? 0);
  }

  private isCompared(look: PlanContext, module: ModuleRecord, places: InputLocations): boolean {
    return (
      this.estimator.hasLargeInputs(look, places) || this.estimator.hasUnequalNodes(look, module)
    );
  }

  /** Applies the forecast of its batch to an item. Other modules are placed one by one. */
  private judge(
    look: PlanContext,
    module: ModuleRecord,
    places: InputLocations,
  ): Judged | undefined {
    if (look.lastJudged?.item === module) return look.lastJudged;
    const batch = this.batches.of(module);
    if (batch === undefined || look.policy !== 'least-loaded' || look.rooms.length < 2)
      return undefined;
    if (!this.isCompared(look, module, places) || !this.isInterchangeable(look, module, places))
      return undefined;
    const forecasts = (look.forecasts ??= new Map<Batch, Forecast>());
    const affordable = Math.min(
      FORECASTS_MAX,
      (FORECAST_SLOTS_MAX * MILLI) / totalMilliCpuOf(look),
    );
    if (!forecasts.has(batch) && forecasts.size + 1 > affordable) return undefined;
    const forecast = getOrCreate(forecasts, batch, () =>
      this.estimator.forecast(look, module, choicesFor(look, module).all().filter(isOpen)),
    );
    const stalledMs = look.now - (batch.stalledSince ?? look.now);
    const verdicts = forecast.judge(this.estimator.demand(look, module, places), stalledMs);
    look.lastJudged = { item: module, forecast, verdicts };
    return look.lastJudged;
  }

  /** Whether the nodes that suit this item suit the others too. Large artifacts tie it to their holders. */
  private isInterchangeable(
    look: PlanContext,
    item: ModuleRecord,
    places: InputLocations,
  ): boolean {
    const { foreach, files } = specOf(item);
    const readsArtifacts =
      foreach?.source.type === 'files' || files?.inputs.some((input) => 'module' in input) === true;
    return (
      runsAnywhere(item) &&
      item.requirement === item.run.modules[item.template]!.requirement &&
      !(readsArtifacts && this.estimator.hasLargeInputs(look, places))
    );
  }

  /** Lets a batch pass over the free nodes. Other modules in its queue may still want them. */
  private stall(look: PlanContext, { modules }: Queue): 'wait' | 'skip' {
    const item = modules.peek()!;
    this.batches.of(item)!.stalledSince ??= look.now;
    const { open, claimed } = expansionOf(item);
    const hasOthers = modules.size + look.waits > open - claimed;
    if (!hasOthers || keepsOrder(item) || look.waits >= HOLDER_WAITS_MAX) return 'skip';
    look.waits++;
    return 'wait';
  }

  /** Returns the costs of a module on each node, beyond the work that it is on any of them. */
  private costsOn(look: PlanContext, module: ModuleRecord, places: InputLocations): PlacementCosts {
    const failures = failuresOf(look, module);
    if (!this.isCompared(look, module, places)) return { failures, ms: () => 0, bytes: () => 0 };
    const demand = this.estimator.demand(look, module, places);
    return {
      failures,
      ms: (room) => {
        const { moveMs, predictedMs, returnMs } = estimateOn(demand, room);
        return moveMs + (predictedMs - demand.workMs) + returnMs;
      },
      bytes: ({ record }) => missingBytes(places, record.nodeId),
    };
  }

  private expected(
    look: PlanContext,
    choices: Choices,
    module: ModuleRecord,
    places: InputLocations,
  ): Decision | undefined {
    const decision = this.decide(look, choices, module, places);
    if (decision !== undefined) return decision;
    const moves = this.costsOn(look, module, places);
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
    const judged = choices.best() && this.judge(look, module, places);
    if (judged !== undefined) return decideByForecast(choices, judged);
    const moves = this.costsOn(look, module, places);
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
    const { moveMs, predictedMs } = estimateOn(this.estimator.demand(look, module, places), room);
    backlog.queue(
      module.requirement,
      this.waitMs(look, room, module),
      (this.isCompared(look, module, places) ? moveMs : 0) + predictedMs,
    );
  }

  /**
   * Locates the inputs of a module. The result is cached briefly for a waiting module, because the
   * module may have many inputs and every planner call looks them up.
   */
  private placesOf(look: PlanContext, module: ModuleRecord): InputLocations {
    const { now } = look;
    const wait = this.waits.get(module);
    if (wait !== undefined && now - wait.lookedAt < HOLDER_RECHECK_MS) return wait.places;
    const places = this.estimator.locate(look, module);
    if (wait !== undefined) Object.assign(wait, { places, lookedAt: now });
    return places;
  }

  /** Estimates the time until a full node has capacity for the module. */
  private waitMs(look: PlanContext, room: NodeCapacity, { requirement }: ModuleRecord): number {
    const waitMs = this.backlogOf(look, room).waitMs(requirement);
    if (!requirement.usesGpus || hasFreeGpus(room, requirement)) return waitMs;
    const { capabilities } = room.record;
    const request = gpusOn(requirement, capabilities)!;
    const lacking = request.count - (room.gpus?.countFor(request) ?? 0);
    return Math.max(waitMs, gpusReleasedMs(this.releasesOf(look, room), lacking));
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
  private lastsMs(look: PlanContext, module: ModuleRecord, room: NodeCapacity): number {
    return this.movesMs(module, room) + this.estimator.durationMs(look, module, room);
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
    const demand = this.estimator.demand(look, module, places);
    const isMany = look.rooms.length > PLACEMENT_NODES_MAX;
    const nodes: NodeEstimate[] = [];
    for (const room of choices.all()) {
      const { nodeId, name: node } = room.record;
      const isFree = hasCapacity(room, requirement);
      const verdict = decision?.judged?.verdicts.get(room);
      const objection = isFree ? verdict?.objection : undefined;
      const isNotable = places.here.has(nodeId) || objection !== undefined;
      if (isMany && room !== decision?.room && (nodes.length >= PLACEMENT_NODES_MAX || !isNotable))
        continue;
      const estimate =
        verdict?.estimate ?? estimateOn(demand, room, isFree ? 0 : this.waitMs(look, room, module));
      nodes.push({ node, nodeId, objection, ...estimate });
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
      isCompared: this.isCompared(look, module, places),
      batchEndMs: decision?.judged?.forecast.endMs,
      policy: look.policy,
      nodes,
      affinity: decision?.affinity,
    };
  }
}

/** Chooses the best free node that the forecast allows, or else the best one to wait for. */
function decideByForecast(choices: Choices, judged: Judged): Decision | undefined {
  const ms = (room: NodeCapacity): number => {
    const verdict = judged.verdicts.get(room);
    return verdict === undefined || verdict.objection !== undefined ? Infinity : verdict.costMs;
  };
  const costs = { failures: () => 0, bytes: () => 0, ms };
  const open = choices.nearest(costs);
  if (open === undefined) return undefined;
  const full =
    open.startsInMs === Infinity ? choices.nearestFull(costs, Infinity, () => 0) : undefined;
  return { room: (full ?? open).room, waits: full !== undefined, hasFailed: false, judged };
}

function failuresOf({ state }: PlanContext, module: ModuleRecord): PlacementCosts['failures'] {
  const tried = mutant(state.hooks, 'retry-anywhere') ? undefined : triedNodes(module);
  return ({ record }) => tried?.get(record.nodeId) ?? 0;
}
