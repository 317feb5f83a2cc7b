/** Gathers the facts for estimates and forecasts from the state, the batches and the links. */
import { gpusOn } from '../../cell/spec/matching.ts';
import { specOf } from '../../cell/state/accessors.ts';
import { copiesWanted } from '../../cell/state/files/copies.ts';
import { expansionOf } from '../../cell/state/foreach.ts';
import { isQueued } from '../../cell/state/scheduling/queued-ahead.ts';
import type { ModuleRecord } from '../../cell/state/state.ts';
import { trimOldest } from '../../lib/collections/trim-oldest.ts';
import type { NodeId } from '../../lib/ids.ts';
import { shortMsMax } from '../ahead/short-modules.ts';
import { Backlog, gpusReleasedMs, remainingMs, type Release } from '../backlog.ts';
import { UNKNOWN_DURATION_MS } from '../durations.ts';
import type { Demand } from '../demand.ts';
import { knownSpeed } from '../estimates.ts';
import { MOVE_MS_MIN, PLACEMENTS_MAX } from '../limits.ts';
import {
  inputLocations,
  missingBytes,
  type Arriving,
  type FetchedFiles,
  type InputLocations,
} from '../locality.ts';
import type { PendingResults } from '../pending-results.ts';
import type { NodeCapacity } from '../placement.ts';
import { totalMilliCpuOf, type PlanContext } from '../plan-context.ts';
import type { Proposals } from '../proposals.ts';
import type { ReadyModules } from '../ready.ts';
import type { WaitingItems } from './batch-end.ts';
import { keepsOrder, type Batches } from './batches.ts';
import type { FileSources } from './file-sources.ts';
import { Forecast } from './forecast.ts';
import { LinkQueues, type Transfer } from './link-queues.ts';
import { NodeForecast, type ClaimedItem } from './node-forecast.ts';
import { earlyNeeds } from '../../cell/spec/lists/independent-rows.ts';

/** The average size of the waiting items is taken from this many at the end of the list. */
const SIZED_ITEMS_MAX = 128;
/** The most items that a forecast lets one node run at once. */
const LANES_MAX = 1024;
/** A batch hides a slow node while the others need this many times as long as it does for an item. */
const HIDING_FACTOR = 4;

export interface EstimatorInit {
  readonly sources: FileSources;
  readonly batches: Batches;
  readonly ready: ReadyModules;
  readonly proposals: Proposals;
  readonly pendingResults: PendingResults;
  readonly arriving: Arriving;
  readonly fetched: FetchedFiles;
}

/** An applied or proposed claim. */
interface Claim {
  readonly module: ModuleRecord;
  readonly slot: ClaimedItem['slot'];
}

export class Estimator {
  /** The transfers of the live claims whose nodes were compared. */
  readonly transfers = new Map<ModuleRecord, Transfer>();
  private readonly init: EstimatorInit;

  constructor(init: EstimatorInit) {
    this.init = init;
  }

  /** An explicit placement policy is not overruled by the node at which a run was submitted. */
  locate(context: PlanContext, module: ModuleRecord, fileBytes?: number): InputLocations {
    const { sources, batches, arriving, fetched } = this.init;
    const submitted = context.policy === 'least-loaded' ? sources : undefined;
    const bytes = fileBytes ?? batches.of(module)?.sizes?.[module.item];
    return inputLocations(module, arriving, fetched, submitted, bytes);
  }

  /** Whether the inputs take long enough to fetch to affect the placement. */
  hasLargeInputs({ bytesMin }: PlanContext, { totalBytes, here }: InputLocations): boolean {
    if (totalBytes === 0) return false;
    if (totalBytes >= bytesMin) return true;
    for (const [node, bytes] of here) {
      const rate = this.init.sources.ratesOf(node)?.send ?? 0;
      if (rate > 0 && (1000 * bytes) / rate >= MOVE_MS_MIN) return true;
    }
    return false;
  }

  /** Whether the speeds of the nodes or the size of the result affect an item's placement. */
  hasUnequalNodes(context: PlanContext, module: ModuleRecord): boolean {
    const { batches, sources } = this.init;
    const speeds = batches.of(module)?.speeds;
    if (speeds === undefined || context.policy !== 'least-loaded') return false;
    const { slownessMax } = speeds;
    if (
      slownessMax > 1 &&
      !hidesSlowNodes(context, module, slownessMax * batches.relativeSize(module))
    )
      return true;
    if (specOf(module).files === undefined) return false;
    context.resultBytesMin ??= context.capacities.reduce(
      (least, { record }) =>
        Math.min(least, (knownSpeed(sources.ratesOf(record.nodeId)?.send) * MOVE_MS_MIN) / 1000),
      context.bytesMin,
    );
    return speeds.resultBytes(batches.bytesOf(module)) >= context.resultBytesMin;
  }

  demand(
    context: PlanContext,
    module: ModuleRecord,
    locations: InputLocations,
    fileBytes = this.init.batches.bytesOf(module),
  ): Demand {
    const { sources, batches } = this.init;
    const { spec } = module.run;
    const links = (context.links ??= new LinkQueues(sources, this.transfers, context.now));
    const speeds = context.policy === 'least-loaded' ? batches.of(module)?.speeds : undefined;
    const named = spec.readerNode as NodeId | undefined;
    const reader = named !== undefined && sources.ratesOf(named) !== undefined ? named : undefined;
    const resultBytes = speeds?.resultBytes(fileBytes) ?? 0;
    return {
      now: context.now,
      links,
      locations,
      sender: this.senderOf(links, locations),
      workMs: this.workMs(context, module, fileBytes),
      speeds,
      resultBytes,
      reader,
      isCopied: resultBytes > 0 && copiesWanted(spec, module.template, reader) > 1,
    };
  }

  /** Returns the expected duration on a node. It does not grow, so a module can become overdue. */
  durationMs(context: PlanContext, module: ModuleRecord, { record }: NodeCapacity): number {
    const { batches } = this.init;
    const slowness = batches.slownessOf(module, record.nodeId);
    return slowness * this.expectedMs(context, module, batches.bytesOf(module));
  }

  /** Adds a module to the queues of the links, and to the forecast of its batch. */
  placed(context: PlanContext, module: ModuleRecord, capacity: NodeCapacity): void {
    const demand = this.demand(context, module, this.locate(context, module));
    const { links, sender, locations } = demand;
    const { nodeId } = capacity.record;
    const bytes = missingBytes(locations, nodeId);
    if (sender !== undefined && sender !== nodeId && bytes > 0)
      links.add(module, sender, nodeId, bytes);
    trimOldest(this.transfers, PLACEMENTS_MAX);
    const batch = this.init.batches.of(module);
    if (batch !== undefined)
      context.forecasts?.get(batch)?.placed(demand, capacity, links.arrivalMs(module));
  }

  /** Forecasts the batch of an item on the nodes that can run it. */
  forecast(
    context: PlanContext,
    item: ModuleRecord,
    capacities: readonly NodeCapacity[],
  ): Forecast {
    const { batches } = this.init;
    const batch = batches.of(item)!;
    const { speeds } = batch;
    const waiting = this.waitingItems(context, item);
    const { typical } = waiting;
    const isOwn = ({ module }: Claim): boolean => batches.of(module) === batch;
    const claimsMs = new Map<ModuleRecord, number>();
    const nodes = capacities.map((capacity) => {
      const claims = this.claimsOn(context, capacity);
      const lanesMs = this.lanesBeside(
        context,
        capacity,
        item,
        claims.filter((claim) => !isOwn(claim)),
        claims.filter((claim) => isOwn(claim) && claim.slot !== 'released').length,
      );
      const node = new NodeForecast(
        capacity,
        lanesMs,
        capacity.hasQueue && typical.workMs <= shortMsMax(item),
      );
      for (const { module, slot } of claims.filter(isOwn)) {
        const bytes = batches.bytesOf(module);
        const deliveredMs = node.add(typical, {
          slot,
          arrivalMs: typical.links.arrivalMs(module),
          workMs: this.workMs(context, module, bytes),
          resultBytes: speeds.resultBytes(bytes),
        });
        claimsMs.set(module, deliveredMs);
      }
      return node;
    });
    return new Forecast({ nodes, waiting, claimsMs, isWorkKnown: speeds.workMs !== undefined });
  }

  private workMs(context: PlanContext, module: ModuleRecord, fileBytes: number): number {
    const batch = this.init.batches.of(module);
    const expectedMs = this.expectedMs(context, module, fileBytes);
    if (batch?.firstClaimAt === undefined || batch.speeds.workMs !== undefined) return expectedMs;
    // No item has ended yet, so they take at least as long as the first has run.
    return Math.max(expectedMs, context.now - batch.firstClaimAt);
  }

  private expectedMs({ state }: PlanContext, module: ModuleRecord, fileBytes: number): number {
    const batch = this.init.batches.of(module);
    if (batch === undefined) return this.init.ready.expectedMs(state, module);
    if (batch.speeds.workMs !== undefined) return batch.speeds.workMs(fileBytes);
    // The duration in the state is that of any earlier `skein exec`, whatever its command was.
    const isExec = specOf(module).invocation !== undefined;
    return isExec ? UNKNOWN_DURATION_MS : this.init.ready.expectedMs(state, module);
  }

  /** Returns the online node with the most of the inputs, and among those the one that is done first. */
  private senderOf(links: LinkQueues, { here, thereAt }: InputLocations): NodeId | undefined {
    let best: { node: NodeId; bytes: number; ms: number } | undefined;
    for (const [node, bytes] of here) {
      const isFetching = (thereAt.get(node) ?? 0) > links.now;
      if (isFetching || this.init.sources.ratesOf(node) === undefined) continue;
      const { busyMs, bytesPerMs } = links.of(node).up;
      const ms = busyMs + bytes / bytesPerMs;
      if (best === undefined || bytes > best.bytes || (bytes === best.bytes && ms < best.ms))
        best = { node, bytes, ms };
    }
    return best?.node;
  }

  private waitingItems(context: PlanContext, item: ModuleRecord): WaitingItems {
    const { batches, ready } = this.init;
    const { first, count, open, claimed } = expansionOf(item);
    // Independent rows become ready one by one, so the batch does not end with the ready ones.
    const toCome = earlyNeeds(item.run.spec, item.template).length > 0 ? open - claimed : 0;
    const sizes = item.run.modules
      .slice(first + Math.max(0, count - SIZED_ITEMS_MAX), first + count)
      .filter((other) => other !== item && other.phase === 'ready')
      .concat(item)
      .map((other) => batches.bytesOf(other));
    const bytes = sizes.reduce((sum, size) => sum + size) / sizes.length;
    const typical = this.demand(context, item, this.locate(context, item, bytes), bytes);
    return {
      count: Math.max(1, toCome, ready.countCompeting(item)),
      typical,
      fileBytes: Math.min(bytes, typical.locations.totalBytes),
    };
  }

  /**
   * Lists the claims of a node whose results are not delivered yet, in the order of their progress.
   */
  private claimsOn({ state, now }: PlanContext, { record }: NodeCapacity): Claim[] {
    const started: Claim[] = [];
    const queued: Claim[] = [];
    for (const [fence, module] of record.claims) {
      if (this.init.pendingResults.isEnding(module)) continue;
      const { startedAt } = module.hedge?.fence === fence ? module.hedge : module;
      if (state.awaitingCopies.has(fence)) started.unshift({ module, slot: 'released' });
      else if (isQueued(module)) queued.push({ module, slot: 'queued' });
      else started.push({ module, slot: startedAt - now });
    }
    for (const { module } of this.init.proposals.ofSession(record.id))
      queued.push({ module, slot: 'queued' });
    return [...started, ...queued];
  }

  /** Returns the times from which other claims leave a node capacity for one item, two, and so on. */
  private lanesBeside(
    context: PlanContext,
    capacity: NodeCapacity,
    { requirement }: ModuleRecord,
    others: readonly Claim[],
    ownClaims: number,
  ): number[] {
    const { capabilities } = capacity.record;
    const free = { milliCpu: capacity.totalMilliCpu, memory: capabilities.memory };
    const releases: Release[] = [];
    for (const { module, slot } of others) {
      if (slot === 'released') continue;
      const { milliCpu, memory } = module.requirement;
      const inMs = remainingMs(
        0,
        slot === 'queued' ? 0 : slot,
        this.durationMs(context, module, capacity),
      );
      const gpus = gpusOn(module.requirement, capabilities)?.count;
      releases.push({ inMs, milliCpu, memory, gpus });
      free.milliCpu -= milliCpu;
      free.memory -= memory;
    }
    const request = gpusOn(requirement, capabilities);
    const backlog = new Backlog(free, releases);
    const lanesMs: number[] = [];
    for (let lanes = 1; lanes <= LANES_MAX; lanes++) {
      const slotMs = backlog.waitMs({
        milliCpu: lanes * requirement.milliCpu,
        memory: lanes * requirement.memory,
      });
      const lackingGpus =
        request === undefined
          ? 0
          : (lanes - ownClaims) * request.count - (capacity.gpus?.countFor(request) ?? 0);
      const ms = Math.max(slotMs, gpusReleasedMs(releases, lackingGpus));
      if (ms === Infinity) break;
      lanesMs.push(ms);
    }
    return lanesMs;
  }
}

/** Whether so many items remain that every node helps. That spares most of a long batch the forecast. */
function hidesSlowNodes(context: PlanContext, item: ModuleRecord, slowness: number): boolean {
  // It matters which node gets one of the few places under a limit.
  if (keepsOrder(item)) return false;
  const { open, claimed } = expansionOf(item);
  return (
    (open - claimed) * item.requirement.milliCpu >
    HIDING_FACTOR * slowness * totalMilliCpuOf(context)
  );
}
