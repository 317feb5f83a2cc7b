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
  /** For an item, the forecast time until the results of all waiting items are delivered. */
  readonly batchEndMs?: number | undefined;
  /** Set if the module has `affinity`. */
  readonly affinity?: (Preference & { readonly verdict: AffinityVerdict }) | undefined;
}

interface Decision {
  readonly capacity: NodeCapacity;
  readonly waits: boolean;
  readonly hasFailed: boolean;
  readonly affinity?: Placement['affinity'];
  readonly judged?: Judged;
}

interface Wait {
  readonly since: number;
  locations: InputLocations;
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
  private readonly pendingResults: PendingResults;
  private readonly spreads: Spreads;

  constructor(
    proposals: Proposals,
    ready: ReadyModules,
    pendingResults: PendingResults,
    spreads: Spreads,
    sources: FileSources,
  ) {
    this.proposals = proposals;
    this.pendingResults = pendingResults;
    this.spreads = spreads;
    this.batches = new Batches(sources);
    const { batches, arriving, fetched } = this;
    this.estimator = new Estimator({
      sources,
      batches,
      ready,
      proposals,
      pendingResults,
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
    context: PlanContext,
    choices: Choices,
    queue: Queue,
  ): NodeCapacity | 'wait' | 'skip' | undefined {
    const module = queue.modules.peek()!;
    const best = choices.best();
    if (best === undefined) return undefined;
    if (this.awaitsSizes(context, module)) return 'skip';
    const locations = this.locationsOf(context, module);
    const compared =
      this.isCompared(context, module, locations) || specOf(module).affinity !== undefined;
    const spread = this.spreads.ofItem(module);
    const orKeeper = (capacity: NodeCapacity): NodeCapacity =>
      spread === undefined ? capacity : preferKeeper(spread, module, locations, choices, capacity);
    if (!compared && failuresOf(context, module)(best) === 0) return choices.use(orKeeper(best));
    const decision = this.decide(context, choices, module, locations);
    if (decision === undefined) return undefined;
    if (decision.waits && decision.judged !== undefined) return this.stall(context, queue);
    if (decision.waits) {
      this.wait(context, module, locations, decision.capacity);
      const holdsBackOthers =
        module.item !== -1 &&
        keepsOrder(module) &&
        this.isInterchangeable(context, module, locations);
      return holdsBackOthers ? 'skip' : 'wait';
    }
    const keeper = orKeeper(decision.capacity);
    const capacity =
      decision.judged?.verdicts.get(keeper)?.objection === undefined ? keeper : decision.capacity;
    if (!compared) return choices.use(capacity);
    this.placements.set(
      module,
      this.compared(context, choices, module, locations, { ...decision, capacity }),
    );
    trimOldest(this.placements, PLACEMENTS_MAX);
    return choices.use(capacity);
  }

  /**
   * Returns the module that gets the capacity reserved for the queue's first: that one, or a later
   * item whose file the node keeps. Pass it to `ReadyModules.take`.
   */
  chooseModule(context: PlanContext, queue: Queue, capacity: NodeCapacity): ModuleRecord {
    const { state, now } = context;
    const first = queue.modules.peek()!;
    const spread = this.spreads.ofItem(first);
    if (spread === undefined) return first;
    const suitsNode = (item: ModuleRecord): boolean =>
      !this.placements.has(first) ||
      this.judge(context, item, this.locationsOf(context, item))?.verdicts.get(capacity)
        ?.objection === undefined;
    const local = pullLocalItem(state, now, spread, queue, capacity.record.nodeId, suitsNode);
    if (local === undefined) return first;
    const placement = this.placements.get(first);
    this.placements.delete(first);
    if (placement !== undefined) this.placements.set(local, placement);
    return local;
  }

  /** Updates the node's backlog and fetched files after a module was placed on it. */
  placed(context: PlanContext, module: ModuleRecord, capacity: NodeCapacity): void {
    if (context.lastJudged !== undefined) context.lastJudged = undefined;
    context.backlogs
      .get(capacity)
      ?.begin(module.requirement, this.lastsMs(context, module, capacity));
    const batch = this.batches.of(module);
    if (batch !== undefined) {
      batch.firstClaimAt ??= context.now;
      batch.stalledSince = undefined;
    }
    const isCompared = this.placements.has(module);
    // A file that seems too small to matter may be on a link that turns out to be slow.
    if (isCompared || this.batches.bytesOf(module) >= FETCHED_BYTES_MIN)
      this.estimator.placed(context, module, capacity);
    if (!isCompared) return;
    this.fetched.add(
      module,
      capacity.record.nodeId,
      context.now + this.movesMs(module, capacity),
      this.arriving,
    );
  }

  /**
   * Returns a module's placement for display. For a running module, this is the decision recorded
   * when it was claimed. Otherwise it is the decision that would be made now.
   */
  placement(context: PlanContext, module: ModuleRecord): Placement | undefined {
    if (module.phase === 'claimed') return this.placements.get(module);
    const locations = this.locationsOf(context, module);
    const choices = choicesFor(context, module);
    return this.compared(
      context,
      choices,
      module,
      locations,
      this.expected(context, choices, module, locations),
    );
  }

  /** Decides whether a module may wait in the queue of a full node, and records why if it may. */
  admitAhead(context: PlanContext, module: ModuleRecord, capacity: NodeCapacity): boolean {
    if (this.awaitsSizes(context, module)) return false;
    const locations = this.locationsOf(context, module);
    if (context.capacities.length < 2 || !this.isCompared(context, module, locations)) return true;
    const judged = this.judge(context, module, locations);
    if (judged === undefined) {
      const own = locations.here.get(capacity.record.nodeId) ?? 0;
      const isSlow =
        context.policy === 'least-loaded' &&
        this.batches.slownessOf(module, capacity.record.nodeId) > 1;
      return (
        !isSlow && [...locations.here.values()].every((bytes) => bytes - own < context.bytesMin)
      );
    }
    if (judged.verdicts.get(capacity)?.objection !== undefined) return false;
    // While the links are busy anyway, a later plan decides with better knowledge and loses nothing.
    const { links, sender } = this.estimator.demand(context, module, locations);
    const { nodeId } = capacity.record;
    const fetches = sender !== undefined && missingBytes(locations, nodeId) > 0;
    if (fetches && links.fetchMs(sender, nodeId, 0) > AHEAD_MS) return false;
    const decision = { capacity, waits: false, hasFailed: false, judged };
    this.placements.set(
      module,
      this.compared(context, choicesFor(context, module), module, locations, decision),
    );
    trimOldest(this.placements, PLACEMENTS_MAX);
    return true;
  }

  /** Returns a test of whether an idle node would deliver a queued module's result sooner. */
  soonerThanQueued(context: PlanContext, module: ModuleRecord): (idle: NodeCapacity) => boolean {
    const judged = this.judge(context, module, this.locationsOf(context, module));
    if (judged === undefined) return () => true;
    const queuedMs = judged.forecast.claimsMs.get(module) ?? Infinity;
    const sooner = [...judged.verdicts].filter(
      ([, { objection, costMs }]) => objection === undefined && costMs < queuedMs,
    );
    return ({ record }) => sooner.some(([capacity]) => capacity.record === record);
  }

  /** Whether the module is waiting, or has waited, for a better node. */
  hasWaited(module: ModuleRecord): boolean {
    return this.waits.has(module) || this.batches.of(module)?.stalledSince !== undefined;
  }

  private awaitsSizes({ now }: PlanContext, module: ModuleRecord): boolean {
    return now < (this.batches.of(module)?.heldUntil ?? 0);
  }

  private isCompared(
    context: PlanContext,
    module: ModuleRecord,
    locations: InputLocations,
  ): boolean {
    return (
      this.estimator.hasLargeInputs(context, locations) ||
      this.estimator.hasUnequalNodes(context, module)
    );
  }

  /** Applies the forecast of its batch to an item. Other modules are placed one by one. */
  private judge(
    context: PlanContext,
    module: ModuleRecord,
    locations: InputLocations,
  ): Judged | undefined {
    if (context.lastJudged?.item === module) return context.lastJudged;
    const batch = this.batches.of(module);
    if (batch === undefined || context.policy !== 'least-loaded' || context.capacities.length < 2)
      return undefined;
    if (
      !this.isCompared(context, module, locations) ||
      !this.isInterchangeable(context, module, locations)
    )
      return undefined;
    const forecasts = (context.forecasts ??= new Map<Batch, Forecast>());
    const affordable = Math.min(
      FORECASTS_MAX,
      (FORECAST_SLOTS_MAX * MILLI) / totalMilliCpuOf(context),
    );
    if (!forecasts.has(batch) && forecasts.size + 1 > affordable) return undefined;
    const forecast = getOrCreate(forecasts, batch, () =>
      this.estimator.forecast(context, module, choicesFor(context, module).all().filter(isOpen)),
    );
    const stalledMs = context.now - (batch.stalledSince ?? context.now);
    const verdicts = forecast.judge(this.estimator.demand(context, module, locations), stalledMs);
    context.lastJudged = { item: module, forecast, verdicts };
    return context.lastJudged;
  }

  /** Whether the nodes that suit this item suit the others too. Large artifacts tie it to their holders. */
  private isInterchangeable(
    context: PlanContext,
    item: ModuleRecord,
    locations: InputLocations,
  ): boolean {
    const { foreach, files } = specOf(item);
    const readsArtifacts =
      foreach?.source.type === 'files' || files?.inputs.some((input) => 'module' in input) === true;
    return (
      runsAnywhere(item) &&
      item.requirement === item.run.modules[item.template]!.requirement &&
      !(readsArtifacts && this.estimator.hasLargeInputs(context, locations))
    );
  }

  /** Lets a batch pass over the free nodes. Other modules in its queue may still want them. */
  private stall(context: PlanContext, { modules }: Queue): 'wait' | 'skip' {
    const item = modules.peek()!;
    this.batches.of(item)!.stalledSince ??= context.now;
    const { open, claimed } = expansionOf(item);
    const hasOthers = modules.size + context.waits > open - claimed;
    if (!hasOthers || keepsOrder(item) || context.waits >= HOLDER_WAITS_MAX) return 'skip';
    context.waits++;
    return 'wait';
  }

  /** Returns the costs of a module on each node, beyond the work that it is on any of them. */
  private costsOn(
    context: PlanContext,
    module: ModuleRecord,
    locations: InputLocations,
  ): PlacementCosts {
    const failures = failuresOf(context, module);
    if (!this.isCompared(context, module, locations))
      return { failures, ms: () => 0, bytes: () => 0 };
    const demand = this.estimator.demand(context, module, locations);
    return {
      failures,
      ms: (capacity) => {
        const { moveMs, predictedMs, returnMs } = estimateOn(demand, capacity);
        return moveMs + (predictedMs - demand.workMs) + returnMs;
      },
      bytes: ({ record }) => missingBytes(locations, record.nodeId),
    };
  }

  private expected(
    context: PlanContext,
    choices: Choices,
    module: ModuleRecord,
    locations: InputLocations,
  ): Decision | undefined {
    const decision = this.decide(context, choices, module, locations);
    if (decision !== undefined) return decision;
    const moves = this.costsOn(context, module, locations);
    const first = choices.nearestFull(moves, Infinity, (full) =>
      this.waitMs(context, full, module),
    )?.capacity;
    return first && { capacity: first, waits: false, hasFailed: false };
  }

  /**
   * Decides between the best free node and waiting for a full one. Returns undefined if no node has
   * capacity.
   */
  private decide(
    context: PlanContext,
    choices: Choices,
    module: ModuleRecord,
    locations: InputLocations,
  ): Decision | undefined {
    const judged = choices.best() && this.judge(context, module, locations);
    if (judged !== undefined) return decideByForecast(choices, judged);
    const moves = this.costsOn(context, module, locations);
    const open = choices.nearest(moves);
    if (open === undefined) return undefined;
    const waitedMs = context.now - (this.waits.get(module)?.since ?? context.now);
    const preference = preferenceOf(module);
    if (preference === undefined)
      return this.soonest(context, choices, module, moves, open, waitedMs);
    const { verdict, capacity } = this.preferred(
      context,
      choices,
      module,
      moves,
      preference,
      waitedMs,
    );
    const decision =
      capacity === undefined
        ? this.soonest(context, choices, module, moves, open, waitedMs)
        : { capacity, waits: verdict === 'waits', hasFailed: false };
    return { ...decision, affinity: { ...preference, verdict } };
  }

  /** Chooses among the nodes that the module's `affinity` prefers, or says why none is chosen. */
  private preferred(
    context: PlanContext,
    choices: Choices,
    module: ModuleRecord,
    moves: PlacementCosts,
    { nodes, waitMs }: Preference,
    waitedMs: number,
  ): { readonly verdict: AffinityVerdict; readonly capacity?: NodeCapacity } {
    if (nodes.size === 0) return { verdict: 'not-run' };
    const suitable = choices
      .all()
      .filter(
        ({ record, totalMilliCpu }) =>
          nodes.has(record.nodeId) && totalMilliCpu >= module.requirement.milliCpu,
      );
    if (suitable.length === 0) return { verdict: 'unavailable' };
    const untried = suitable.filter((capacity) => moves.failures(capacity) === 0);
    if (untried.length === 0) return { verdict: 'failed' };
    const preferred = new Choices(untried, module.requirement);
    const open = preferred.nearest(moves);
    if (open !== undefined) return { verdict: 'met', capacity: open.capacity };
    if (waitedMs >= waitMs || context.waits >= HOLDER_WAITS_MAX) return { verdict: 'busy' };
    // There is no estimate for a node that the first claims of a new run have reserved.
    const full = preferred.nearestFull(moves, Infinity, (capacity) =>
      this.waitMs(context, capacity, module),
    );
    return { verdict: 'waits', capacity: full?.capacity ?? untried[0]! };
  }

  /** Decides between the best free node, `open`, and a full one where the module starts sooner. */
  private soonest(
    context: PlanContext,
    choices: Choices,
    module: ModuleRecord,
    moves: PlacementCosts,
    open: Offer,
    waitedMs: number,
  ): Decision {
    const hasFailed = moves.failures(open.capacity) > 0;
    const patienceMs = (hasFailed ? ELSEWHERE_WAIT_MS_MAX : HOLDER_WAIT_MS_MAX) - waitedMs;
    const waitMs = (capacity: NodeCapacity): number => {
      if (moves.failures(capacity) > 0) return Infinity;
      const ms = this.waitMs(context, capacity, module);
      return hasFailed && ms > patienceMs ? Infinity : ms;
    };
    const mayWait =
      (hasFailed || open.startsInMs > 0) && context.waits < HOLDER_WAITS_MAX && patienceMs > 0;
    const full = mayWait
      ? choices.nearestFull(moves, hasFailed ? Infinity : open.startsInMs, waitMs)
      : undefined;
    return full === undefined
      ? { capacity: open.capacity, waits: false, hasFailed }
      : { capacity: full.capacity, waits: true, hasFailed };
  }

  private wait(
    context: PlanContext,
    module: ModuleRecord,
    locations: InputLocations,
    capacity: NodeCapacity,
  ): void {
    if (!this.waits.has(module))
      this.waits.set(module, { since: context.now, locations, lookedAt: context.now });
    context.waits++;
    const backlog = this.backlogOf(context, capacity);
    const { moveMs, predictedMs } = estimateOn(
      this.estimator.demand(context, module, locations),
      capacity,
    );
    backlog.queue(
      module.requirement,
      this.waitMs(context, capacity, module),
      (this.isCompared(context, module, locations) ? moveMs : 0) + predictedMs,
    );
  }

  /**
   * Locates the inputs of a module. The result is cached briefly for a waiting module, because the
   * module may have many inputs and every planner call looks them up.
   */
  private locationsOf(context: PlanContext, module: ModuleRecord): InputLocations {
    const { now } = context;
    const wait = this.waits.get(module);
    if (wait !== undefined && now - wait.lookedAt < HOLDER_RECHECK_MS) return wait.locations;
    const locations = this.estimator.locate(context, module);
    if (wait !== undefined) Object.assign(wait, { locations, lookedAt: now });
    return locations;
  }

  /** Estimates the time until a full node has capacity for the module. */
  private waitMs(
    context: PlanContext,
    capacity: NodeCapacity,
    { requirement }: ModuleRecord,
  ): number {
    const waitMs = this.backlogOf(context, capacity).waitMs(requirement);
    if (!requirement.usesGpus || hasFreeGpus(capacity, requirement)) return waitMs;
    const { capabilities } = capacity.record;
    const request = gpusOn(requirement, capabilities)!;
    const lacking = request.count - (capacity.gpus?.countFor(request) ?? 0);
    return Math.max(waitMs, gpusReleasedMs(this.releasesOf(context, capacity), lacking));
  }

  private backlogOf(context: PlanContext, capacity: NodeCapacity): Backlog {
    let backlog = context.backlogs.get(capacity);
    if (backlog === undefined)
      context.backlogs.set(
        capacity,
        (backlog = new Backlog(capacity, this.releasesOf(context, capacity))),
      );
    return backlog;
  }

  /** Lists the expected capacity releases on a node, for both applied and proposed claims. */
  private releasesOf(context: PlanContext, capacity: NodeCapacity): Release[] {
    const releases: Release[] = [];
    const { capabilities } = capacity.record;
    for (const [fence, module] of capacity.record.claims) {
      const { milliCpu, memory } = module.requirement;
      // Skip claims that have finished. Their capacity is already counted as free.
      if (this.pendingResults.isEnding(module) || context.state.awaitingCopies.has(fence)) continue;
      const claim = module.hedge?.fence === fence ? module.hedge : module;
      const startedAt = isQueued(module) ? context.now : claim.startedAt;
      releases.push({
        inMs: remainingMs(context.now, startedAt, this.lastsMs(context, module, capacity)),
        milliCpu,
        memory,
        gpus: gpusOn(module.requirement, capabilities)?.count,
      });
    }
    for (const { module, holding } of this.proposals.ofSession(capacity.record.id)) {
      const { milliCpu, memory } = holding.requirement;
      const gpus = gpusOn(holding.requirement, capabilities)?.count;
      releases.push({ inMs: this.lastsMs(context, module, capacity), milliCpu, memory, gpus });
    }
    return releases;
  }

  /** Estimates the time from claim to completion, including fetching the inputs. */
  private lastsMs(context: PlanContext, module: ModuleRecord, capacity: NodeCapacity): number {
    return this.movesMs(module, capacity) + this.estimator.durationMs(context, module, capacity);
  }

  /** Returns the fetch time that was estimated when the module was placed on this node. */
  private movesMs(module: ModuleRecord, capacity: NodeCapacity): number {
    return (
      this.placements.get(module)?.nodes.find(({ nodeId }) => nodeId === capacity.record.nodeId)
        ?.moveMs ?? 0
    );
  }

  private compared(
    context: PlanContext,
    choices: Choices,
    module: ModuleRecord,
    locations: InputLocations,
    decision: Decision | undefined,
  ): Placement {
    const { requirement } = module;
    const demand = this.estimator.demand(context, module, locations);
    const isMany = context.capacities.length > PLACEMENT_NODES_MAX;
    const nodes: NodeEstimate[] = [];
    for (const capacity of choices.all()) {
      const { nodeId, name: node } = capacity.record;
      const isFree = hasCapacity(capacity, requirement);
      const verdict = decision?.judged?.verdicts.get(capacity);
      const objection = isFree ? verdict?.objection : undefined;
      const isNotable = locations.here.has(nodeId) || objection !== undefined;
      if (
        isMany &&
        capacity !== decision?.capacity &&
        (nodes.length >= PLACEMENT_NODES_MAX || !isNotable)
      )
        continue;
      const estimate =
        verdict?.estimate ??
        estimateOn(demand, capacity, isFree ? 0 : this.waitMs(context, capacity, module));
      nodes.push({ node, nodeId, objection, ...estimate });
    }
    nodes.sort((a, b) => a.sumMs - b.sumMs);
    const since = this.waits.get(module)?.since;
    return {
      at: context.now,
      nodeId: decision?.capacity.record.nodeId ?? '',
      waits: decision?.waits ?? false,
      hasFailed: decision?.hasFailed ?? false,
      waitedMs: since === undefined ? 0 : context.now - since,
      inputBytes: locations.totalBytes,
      isCompared: this.isCompared(context, module, locations),
      batchEndMs: decision?.judged?.forecast.endMs,
      policy: context.policy,
      nodes,
      affinity: decision?.affinity,
    };
  }
}

/** Chooses the best free node that the forecast allows, or else the best one to wait for. */
function decideByForecast(choices: Choices, judged: Judged): Decision | undefined {
  const ms = (capacity: NodeCapacity): number => {
    const verdict = judged.verdicts.get(capacity);
    return verdict === undefined || verdict.objection !== undefined ? Infinity : verdict.costMs;
  };
  const costs = { failures: () => 0, bytes: () => 0, ms };
  const open = choices.nearest(costs);
  if (open === undefined) return undefined;
  const full =
    open.startsInMs === Infinity ? choices.nearestFull(costs, Infinity, () => 0) : undefined;
  return { capacity: (full ?? open).capacity, waits: full !== undefined, hasFailed: false, judged };
}

function failuresOf({ state }: PlanContext, module: ModuleRecord): PlacementCosts['failures'] {
  const tried = mutant(state.hooks, 'retry-anywhere') ? undefined : triedNodes(module);
  return ({ record }) => tried?.get(record.nodeId) ?? 0;
}
