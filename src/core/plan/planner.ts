/**
 * Chooses the next claims on the leader by repeatedly taking the highest-ranked ready module and
 * placing it on its best node. Plans are only hints: the reducer checks every claim again, so a
 * stale planner costs time but never correctness. One call takes O(claims made + nodes × distinct
 * requirements of waiting modules).
 */
import { queueIsPaused } from '../cell/state/scheduling/admission.ts';
import { counterOf, limitIsFull } from '../cell/state/scheduling/permits.ts';
import { moduleAt, type CellState, type ModuleRecord } from '../cell/state/state.ts';
import type {
  CellEvent,
  ClaimItem,
  Command,
  Limit,
  ResultItem,
  RunSpec,
} from '../cell/spec/types.ts';
import { placementPolicyOf } from '../cell/tables/placement.ts';
import { Heap } from '../lib/collections/heap.ts';
import type { LogIndex, NodeId } from '../lib/ids.ts';
import { mutant } from '../lib/mutants.ts';
import { STEPS_PER_SLICE } from '../lib/slice.ts';
import { Arrivals } from './arrivals.ts';
import { noFileSources, type FileSources } from './batches/file-sources.ts';
import type { PlacementSource } from './explain/placement.ts';
import { FailingNodes, type FailingNode } from './failing-nodes.ts';
import { FirstClaims, predictedRun, type FirstClaim } from './first-claims.ts';
import {
  holdGpus,
  holdSlotsOfSoonFreeGpus,
  holdsBack,
  isStarving,
  type GpuHold,
} from './gpus/hold.ts';
import { NodeRanks } from './node-ranks.ts';
import { PendingResults } from './pending-results.ts';
import { HOLDER_RECHECK_MS, SKIPPED_RUNS_MAX } from './limits.ts';
import {
  takesQueue,
  Choices,
  closeCapacity,
  capacityOf,
  type PlannableSession,
  type NodeCapacity,
} from './placement.ts';
import { choicesFor, newPlanContext, onlyAvoided, type PlanContext } from './plan-context.ts';
import { Placer } from './placer.ts';
import { Proposals, type Proposal } from './proposals.ts';
import type { Bucket, Queue } from './queues.ts';
import { ReadyModules, type DeferredModule } from './ready.ts';
import { Spreads } from './spread/spreads.ts';
import { Stragglers } from './stragglers.ts';
import { Unapplied } from './unapplied.ts';
import { advanceFront, frontOf, slotOrder, type Front } from './users/fronts.ts';
import { WORKER_SESSION } from '../lib/worker-ids.ts';
import { takeForWorker, type WorkerOffer } from './worker-choice.ts';
import { isForWorkers } from '../cell/state/accessors.ts';
import { ClaimsAhead } from './ahead/claims-ahead.ts';
import { mustRunAlone } from '../cell/state/scheduling/suspects.ts';
import { SuspectNodes } from './suspects/suspect-nodes.ts';

export type { PlannableSession } from './placement.ts';

/** Planner knowledge that is not in the replicated state. */
interface SharedState {
  readonly unapplied: Unapplied;
  readonly pendingResults: PendingResults;
  readonly failing: FailingNodes;
  readonly ranks: NodeRanks;
}

/** The next queue to serve, and the node chosen for its first module. */
interface Choice {
  readonly queue: Queue;
  readonly capacity: NodeCapacity;
  readonly context: PlanContext;
}

/** `choices` holds the candidate nodes of the bucket, and is computed lazily. */
type PlacedFront = Front & { choices?: Choices };

function newSharedState(): SharedState {
  const unapplied = new Unapplied();
  return {
    unapplied,
    pendingResults: new PendingResults(unapplied),
    failing: new FailingNodes(),
    ranks: new NodeRanks(),
  };
}

export class Planner {
  /** The leader notes here where it has sent the files of items. */
  readonly spreads = new Spreads();
  private readonly unapplied: Unapplied;
  private readonly pendingResults: PendingResults;
  private readonly failing: FailingNodes;
  private readonly ranks: NodeRanks;
  private readonly ready: ReadyModules;
  private readonly arrivals: Arrivals;
  private readonly placer: Placer;
  private readonly proposals = new Proposals();
  private readonly first: FirstClaims;
  private readonly stragglers: Stragglers;
  private readonly ahead: ClaimsAhead;
  private readonly suspects: SuspectNodes;
  /** Whether the last plan left modules waiting for full nodes. */
  private areWaiting = false;
  /** Whether the last plan let a whole batch pass over free nodes. */
  private areStalled = false;
  private readonly sources: FileSources;
  /** The capacity that the last plan withheld for starving modules. */
  private holds: GpuHold[] = [];

  /**
   * @param stepsPerSlice The work budget of one `advance` call. Tests use a smaller budget.
   * @param shared Pending claims, pending results and failing nodes. `planFirst` passes them to its
   * temporary planner.
   */
  constructor(
    stepsPerSlice = STEPS_PER_SLICE,
    sources = noFileSources,
    shared: SharedState = newSharedState(),
  ) {
    this.sources = sources;
    this.unapplied = shared.unapplied;
    this.pendingResults = shared.pendingResults;
    this.failing = shared.failing;
    this.ranks = shared.ranks;
    this.ready = new ReadyModules(this.unapplied, this.pendingResults, (state, limit, now) =>
      this.isLimitFull(state, limit, now),
    );
    this.placer = new Placer(
      this.proposals,
      this.ready,
      this.pendingResults,
      this.spreads,
      sources,
    );
    this.arrivals = new Arrivals(this.ready, this.placer, stepsPerSlice);
    this.first = new FirstClaims(this.unapplied);
    this.stragglers = new Stragglers(this.unapplied, this.pendingResults);
    this.suspects = new SuspectNodes(this.unapplied);
    this.ahead = new ClaimsAhead({
      ready: this.ready,
      placer: this.placer,
      isEnding: (module) => this.pendingResults.isEnding(module),
    });
  }

  /** Discards all state. Called when the leader steps down. */
  reset(): void {
    this.ready.clear();
    this.arrivals.clear();
    this.proposals.clear();
    this.unapplied.clear();
    this.pendingResults.clear();
    this.failing.clear();
    this.placer.clear();
    this.first.clear();
    this.stragglers.clear();
    this.ahead.clear();
    this.suspects.releaseHolds();
    this.holds = [];
  }

  /**
   * Rebuilds the planner from the replicated state, as a new leader must. `advance` then processes
   * the runs in slices.
   */
  rebuild(state: CellState): void {
    this.reset();
    for (const run of state.runs.values()) this.arrivals.add(state, run);
    this.stragglers.rebuild(state);
    this.ahead.rebuild(state);
  }

  /**
   * Whether some runs are not fully prepared. If so, call `plan` or `advance` again soon, in a
   * later event loop turn.
   */
  get busy(): boolean {
    return this.arrivals.busy;
  }

  /**
   * Spends one slice, a few ms at most, on preparing new runs. A run of up to a few thousand
   * modules needs only one slice, unless the planner searches for a better module order. Such a run
   * does not wait for larger ones. Called by `plan`.
   */
  advance(): void {
    this.arrivals.advance();
  }

  /** Updates the planner from reducer events. `state` must be the state after those events. */
  onEvents(state: CellState, events: readonly CellEvent[]): void {
    for (const event of events) {
      switch (event.type) {
        case 'module':
          this.onModule(state, event);
          break;
        case 'hedge':
          this.onHedge(state, event);
          break;
        case 'awaitingCopies': {
          const module = moduleAt(state, event.run, event.module);
          if (module !== undefined) this.pendingResults.freed(module);
          this.ready.touch(state, event.run);
          break;
        }
        case 'runSubmitted': {
          // A merge may have replaced the record of a live run.
          this.placer.batches.drop(event.run, state.now);
          this.arrivals.drop(event.run);
          this.ready.drop(state, event.run);
          const run = state.runs.get(event.run);
          if (run !== undefined) this.arrivals.add(state, run);
          break;
        }
        case 'expanded': {
          const run = state.runs.get(event.run);
          if (run !== undefined) this.arrivals.addItems(state, run, event.first, event.count);
          break;
        }
        case 'runFinal':
        case 'runDemoted':
          this.placer.batches.drop(event.run, state.now);
          this.arrivals.drop(event.run);
          this.ready.drop(state, event.run);
          break;
        case 'runPaused':
        case 'runTurn':
        case 'streamed':
          this.ready.touch(state, event.run);
          break;
        case 'sessionOpened':
          this.failing.opened(state, event.node);
          this.ready.sortAgain(state.now);
          break;
        case 'sessionClosed':
          this.ready.dropSession(event.session);
          this.ready.sortAgain(state.now);
          break;
        case 'nodeDrain':
          this.ready.sortAgain(state.now);
          break;
        case 'queuePaused':
          if (!event.on) this.ready.restart(event.at);
          break;
        case 'taskPauses':
          this.ready.touchAll();
          break;
        case 'rivals':
          this.ready.held.cellsChanged();
          this.ready.touchAll();
          break;
        default:
      }
    }
  }

  /** Call this in place of `onEvents` for the ends of items that were never claimed. */
  unclaimedItemsEnded(): void {
    this.placer.forgetEnded();
    this.ready.touchAll();
  }

  /**
   * Registers results that were proposed to the log. The planner can then reuse their capacity and
   * claim their dependents without waiting for the results to commit.
   */
  resultsProposed(state: CellState, items: readonly ResultItem[]): void {
    for (const item of items) {
      const module = moduleAt(state, item.run, item.module);
      if (
        module === undefined ||
        module.phase !== 'claimed' ||
        module.fence !== item.fence ||
        module.generation !== item.generation ||
        module.hedge !== null
      )
        continue;
      if (item.outcome.ok && item.outcome.files !== undefined)
        this.placer.arriving.set(module, item);
      for (const child of this.pendingResults.add(
        module,
        item.outcome.ok,
        !state.awaitingCopies.has(item.fence),
      ))
        this.ready.enqueue(state, child);
      this.ready.touch(state, item.run);
    }
  }

  /** Drops the predictions for results that were applied, rejected or lost. */
  resultsSettled(state: CellState, items: readonly ResultItem[]): void {
    for (const item of items) {
      const module = moduleAt(state, item.run, item.module);
      if (module !== undefined) this.placer.arriving.delete(module);
      if (module === undefined || mutant(state.hooks, 'foresight-kept')) continue;
      this.pendingResults.drop(module);
      this.ready.touch(state, item.run);
    }
  }

  /**
   * Plans the first claims of a run whose Submit is being proposed, so that the claims can directly
   * follow the Submit in the log. Returns no claims if ready modules of other runs could use the
   * capacity.
   * @param index The log index that the Submit will get.
   * @returns the claims. They reserve capacity until they are passed to `settled`.
   */
  planFirst(
    state: CellState,
    submit: Extract<Command, { type: 'submit' }>,
    index: LogIndex,
    sessions: readonly PlannableSession[],
    max: number,
  ): ClaimItem[] {
    if (this.busy) return [];
    // With a backlog no node has a free slot, and building the run would be wasted.
    const isFull = this.capacities(state, submit.now, sessions).every(
      ({ milliCpu }) => milliCpu <= 0,
    );
    if (isFull && submit.spec.modules.every(({ requires }) => requires.cpu > 0)) return [];
    const run = predictedRun(state, submit, index);
    if (run === undefined || this.othersCouldBegin(state, submit.now, sessions)) return [];
    // The temporary planner would not know about held capacity.
    if (this.holds.length > 0 || this.suspects.hasHolds) return [];
    const { unapplied, pendingResults, failing, ranks } = this;
    const scratch = new Planner(Infinity, this.sources, {
      unapplied,
      pendingResults,
      failing,
      ranks,
    });
    scratch.arrivals.add(state, run);
    const items = scratch.plan(state, submit.now, sessions, max);
    scratch.ready.drop(state, run.number);
    this.first.add(
      run.number,
      [...scratch.proposals.takePlanned()].map(({ item, holding }): FirstClaim => ({
        item,
        holding,
      })),
    );
    return items;
  }

  /**
   * Registers a run that was proposed to the log, so that nothing is queued in front of it.
   * @returns the function to call once the proposal has been applied or lost.
   */
  runProposed(spec: RunSpec): () => void {
    return this.ahead.proposedRuns.add(spec);
  }

  /** Number of results passed to `resultsProposed` that are still pending. */
  get pendingResultCount(): number {
    return this.pendingResults.size;
  }

  /**
   * Returns up to `max` new claims, best first. They reserve capacity until `settled` is called.
   * Claims that are not confirmed with `proposed` before the next call are requeued.
   * @param now Wall-clock ms, as stamped in the log.
   * @param sessions The sessions that are alive and accept work.
   */
  plan(
    state: CellState,
    now: number,
    sessions: readonly PlannableSession[],
    max: number,
  ): ClaimItem[] {
    for (const proposal of this.proposals.takePlanned()) this.takeBack(state, proposal);
    this.advance();
    for (const items of this.placer.batches.takeOutliers()) this.ready.promote(items);
    this.ready.wake(now);
    const items: ClaimItem[] = [];
    if (max <= 0) return items;
    for (const { queue, capacity, context } of this.choose(state, now, sessions)) {
      items.push(this.place(context, queue, capacity));
      if (items.length >= max) break;
    }
    this.ready.restExhausted(state, now);
    return items;
  }

  /**
   * Returns up to `max` hedges of slow modules for a HedgeBatch. Call this after `plan` has run out
   * of claims, so that hedges only use leftover capacity. Pass the hedges to `proposed` and later
   * to `settled`, as with ordinary claims.
   */
  planHedges(
    state: CellState,
    now: number,
    sessions: readonly PlannableSession[],
    max: number,
  ): ClaimItem[] {
    for (const { holding } of this.stragglers.proposals.takePlanned())
      this.unapplied.unclaim(holding);
    if (this.busy || queueIsPaused(state) || !this.stragglers.areLate(now)) return [];
    const capacities = this.capacities(state, now, sessions).filter(
      ({ isAvoided, record }) =>
        !isAvoided && !this.holds.some(({ session }) => session === record),
    );
    return this.stragglers.plan(
      state,
      capacities,
      (node, pipeline) => this.failing.avoids(node, pipeline, now),
      max,
    );
  }

  /**
   * Returns up to `max` claims for the queues of full nodes, and the queued modules that their
   * nodes should return. Call this once the claims of `plan` have been proposed, and pass the new
   * claims to `proposed` and `settled` too.
   */
  planAhead(
    state: CellState,
    now: number,
    sessions: readonly PlannableSession[],
    max: number,
  ): { readonly claims: ClaimItem[]; readonly recalls: readonly ModuleRecord[] } {
    const claims: ClaimItem[] = [];
    const isOpen = (bucket: Bucket): boolean =>
      bucket.requirement.workerType === '' && !this.isFull(state, bucket, now);
    const isSettled = !this.busy && !this.areWaiting && this.holds.length === 0;
    const recalls = this.ahead.plan({
      state,
      now,
      buckets: [...this.ready.buckets(state, now)].filter(isOpen),
      context: () =>
        newPlanContext(state, now, this.capacities(state, now, sessions), this.failing),
      isOpen,
      claim: (context, queue, capacity) => claims.push(this.place(context, queue, capacity)) < max,
      mayAdd: isSettled && !queueIsPaused(state) && sessions.some(takesQueue),
    });
    return { claims, recalls };
  }

  /** Whether a module for HTTP workers is queued. Call it after `plan`. */
  hasWorkerModules(state: CellState, now: number): boolean {
    if (queueIsPaused(state)) return false;
    for (const { requirement, users } of this.ready.buckets(state, now))
      if (requirement.workerType !== '' && users.peek()?.rank.isCapped === false) return true;
    return false;
  }

  /**
   * Returns the best ready module for one poll of an HTTP worker, in the same order as for nodes.
   * Pass it to `proposed` and later to `settled`, like any claim.
   */
  planForWorker(state: CellState, now: number, offer: WorkerOffer): ClaimItem | undefined {
    const isOpen = (bucket: Bucket): boolean => !this.isFull(state, bucket, now);
    const module = takeForWorker(state, now, this.ready, offer, isOpen);
    if (module === undefined) return undefined;
    const item = { run: module.run.number, module: module.index, session: WORKER_SESSION };
    this.proposals.plan({ module, item, holding: this.unapplied.claim(module, WORKER_SESSION) });
    return item;
  }

  /** Confirms that these items of the last plan were proposed to the log. */
  proposed(items: readonly ClaimItem[]): void {
    this.proposals.propose(items);
    this.stragglers.proposals.propose(items);
  }

  /**
   * Releases proposals that were applied, refused or lost. Modules that are still ready are
   * requeued.
   * @param items The same objects that `plan` returned.
   */
  settled(state: CellState, items: readonly ClaimItem[]): void {
    for (const item of items) {
      this.first.end(item.run, (other) => other === item);
      // The proposal may have kept its run at the max-parallel limit, so recheck the run even if
      // the claim was refused.
      this.ready.touch(state, item.run);
      const proposal = this.proposals.takeItem(item);
      if (proposal !== undefined) this.takeBack(state, proposal);
      const hedge = this.stragglers.proposals.takeItem(item);
      if (hedge !== undefined) this.unapplied.unclaim(hedge.holding);
    }
  }

  /**
   * Returns the wall-clock ms at which `plan` should be called again: when a retry is due, a module
   * becomes a straggler, or a waiting module should be reconsidered. Returns `now` while the
   * planner is busy, and Infinity if nothing is scheduled.
   */
  nextWakeAt(now: number): number {
    const dependsOnTime = this.areWaiting || this.areStalled || this.suspects.hasHolds;
    const lookAt = dependsOnTime ? now + HOLDER_RECHECK_MS : Infinity;
    return this.busy
      ? now
      : Math.max(
          now,
          Math.min(
            this.ready.nextRetryAt(),
            this.ready.nextRateAt(),
            this.stragglers.nextAt(),
            this.ahead.nextAt,
            this.failing.nextAt(now),
            lookAt,
          ),
        );
  }

  /** The time at which a rate limit next admits a waiting module, or Infinity. */
  get nextRateAt(): number {
    return this.ready.nextRateAt();
  }

  /**
   * Exposes placement decisions for `explain`: where a ready module would go now, or why a running
   * module was placed where it is.
   */
  placements(
    state: CellState,
    now: number,
    sessions: readonly PlannableSession[],
  ): PlacementSource {
    const avoided = new Map<string, readonly string[]>();
    return {
      avoided: (module) => {
        if (!this.failing.isAny) return [];
        // Cache the result, because many modules of many runs share it.
        const key = `${module.run.spec.name}\n${module.requirement.key}`;
        let names = avoided.get(key);
        if (names === undefined) {
          const context = newPlanContext(
            state,
            now,
            this.capacities(state, now, sessions),
            this.failing,
          );
          avoided.set(key, (names = onlyAvoided(context, module)));
        }
        return names;
      },
      of: (module) =>
        this.placer.placement(
          newPlanContext(state, now, this.capacities(state, now, sessions), this.failing),
          module,
        ),
      holdOn: (module) => this.holds.find((hold) => holdsBack(hold, module)),
      nodeHoldOn: (module) => this.suspects.holdOn(module),
      hasWaited: (module) => this.placer.hasWaited(module),
    };
  }

  /** Lists the nodes that get few or no modules because modules keep failing there. */
  failingNodes(now: number): FailingNode[] {
    return this.failing.list(now);
  }

  /** Number of ready modules in the queues. Stale entries may be included. */
  get queuedCount(): number {
    return this.ready.count;
  }

  private onModule(state: CellState, event: Extract<CellEvent, { type: 'module' }>): void {
    const module = moduleAt(state, event.run, event.module);
    if (module === undefined) return;
    const isOnNode = module.nodeId !== '' && !isForWorkers(module);
    if (isOnNode) this.failing.onModule(state, module, event);
    if (isOnNode && event.phase === 'succeeded')
      this.placer.batches.succeeded(module, module.nodeId, state.now);
    this.ahead.onModule(state, module);
    if (!mutant(state.hooks, 'foresight-kept')) this.pendingResults.drop(module);
    this.placer.arriving.delete(module);
    this.ready.touch(state, event.run);
    if (event.phase !== 'claimed') this.placer.ended(module);
    if (event.phase === 'ready') return this.ready.enqueue(state, module);
    if (event.phase !== 'claimed') return;
    if (isOnNode) this.placer.executes(module, module.nodeId);
    this.first.end(event.run, (item) => item.module === event.module);
    this.stragglers.watch(state, module);
    const proposal = this.proposals.takeModule(module);
    if (proposal !== undefined) this.takeBack(state, proposal);
  }

  private onHedge(state: CellState, event: Extract<CellEvent, { type: 'hedge' }>): void {
    const module = moduleAt(state, event.run, event.module);
    this.ready.touch(state, event.run);
    if (module === undefined) return;
    const proposal = event.on ? this.stragglers.proposals.takeModule(module) : undefined;
    if (proposal !== undefined) this.unapplied.unclaim(proposal.holding);
  }

  /**
   * Yields the next queue to serve and the node for its first module. The caller must take that
   * module before resuming the generator. Capacity, permits and queue ranks only decrease during a
   * planner call, so a bucket that cannot be served now is not revisited.
   */
  private *choose(
    state: CellState,
    now: number,
    sessions: readonly PlannableSession[],
  ): Generator<Choice, void> {
    this.areWaiting = false;
    this.areStalled = false;
    if (this.holds.length > 0) this.holds = [];
    this.suspects.releaseHolds();
    if (queueIsPaused(state) || sessions.length === 0) return;
    const fronts = this.fronts(state, now);
    const capacities = fronts.peek() === undefined ? [] : this.capacities(state, now, sessions);
    if (capacities.length === 0) return;
    const context = newPlanContext(state, now, capacities, this.failing);
    const asides: DeferredModule[] = [];
    let passedOver = 0;
    try {
      for (let front = fronts.peek(); front !== undefined; front = fronts.peek()) {
        const { bucket } = front;
        const queue = this.ready.head(state, bucket, now);
        if (queue !== undefined) advanceFront(front, queue);
        fronts.topChanged();
        if (fronts.peek() !== front) continue;
        if (queue === undefined || this.isFull(state, bucket, now)) {
          fronts.pop();
          continue;
        }
        const module = queue.modules.peek()!;
        const isAlone = mustRunAlone(state, module);
        const narrowed = isAlone
          ? this.suspects.emptyNodesFor(context, module)
          : this.narrowed(context, queue);
        const choices = narrowed ?? (front.choices ??= new Choices(capacities, bucket.requirement));
        const capacity = this.placer.chooseNode(context, choices, queue);
        if (capacity === 'wait') asides.push(this.ready.setAside(queue, now));
        else if (capacity === 'skip') {
          this.areStalled = true;
          this.ready.passOver(queue, now);
        } else if (capacity !== undefined) yield { queue, capacity, context };
        else if (isAlone) {
          fronts.pop();
          this.suspects.hold(context, module);
        }
        // Only this pipeline avoids the free nodes. Skip its queue, because other runs in the
        // bucket can still use them.
        else if (narrowed !== undefined && passedOver++ < SKIPPED_RUNS_MAX)
          this.ready.passOver(queue, now);
        else {
          fronts.pop();
          if (module.requirement.usesGpus && state.awaitingCopies.size > 0)
            holdSlotsOfSoonFreeGpus(choices.all(), module);
          if (!isStarving(queue) || mutant(state.hooks, 'gpus-not-held')) continue;
          const hold = holdGpus(choices.all(), module);
          if (hold !== undefined) this.holds.push(hold);
        }
      }
    } finally {
      for (const aside of asides) this.ready.bringBack(aside, now);
      this.areWaiting = asides.length > 0;
    }
  }

  /**
   * Returns the candidate nodes for the queue's first module, without the nodes where its pipeline
   * keeps failing. Returns undefined if the pipeline avoids no node.
   */
  private narrowed(context: PlanContext, { run, modules }: Queue): Choices | undefined {
    const { name } = run.record.spec;
    if (!context.avoiding.has(name)) return undefined;
    const module = modules.peek()!;
    const key = `${name}\n${module.requirement.key}`;
    let choices = context.narrowed.get(key);
    if (choices === undefined) context.narrowed.set(key, (choices = choicesFor(context, module)));
    return choices;
  }

  private capacities(
    state: CellState,
    now: number,
    sessions: readonly PlannableSession[],
  ): NodeCapacity[] {
    const capacities: NodeCapacity[] = [];
    const policy = placementPolicyOf(state);
    const isAvoided = (node: NodeId): boolean => this.failing.avoidsAll(node, now);
    const isEnding = (module: ModuleRecord): boolean => this.pendingResults.isEnding(module);
    for (const session of sessions) {
      const capacity = capacityOf(
        state,
        session,
        isAvoided,
        this.unapplied.reserved.of(session.session),
        this.unapplied.freed.of(session.session),
        isEnding,
      );
      // A queue takes its node below zero, but the node is still one that modules can wait for.
      if (capacity === undefined || (capacity.milliCpu < 0 && !capacity.hasQueue)) continue;
      capacity.rank = this.ranks.of(policy, capacity);
      if (this.suspects.isClosed(state, capacity.record)) closeCapacity(capacity);
      capacities.push(capacity);
    }
    return capacities;
  }

  /** Returns a heap with one entry per bucket that has a claimable module, best first. */
  private fronts(state: CellState, now: number): Heap<PlacedFront> {
    const fronts: Front[] = [];
    for (const bucket of this.ready.buckets(state, now)) {
      if (bucket.requirement.workerType !== '') continue;
      const queue = this.isFull(state, bucket, now)
        ? undefined
        : this.ready.head(state, bucket, now);
      if (queue !== undefined) fronts.push(frontOf(queue));
    }
    return new Heap<PlacedFront>(slotOrder(fronts), fronts);
  }

  private isFull(state: CellState, { limits }: Bucket, now: number): boolean {
    return limits.some((limit) => this.isLimitFull(state, limit, now));
  }

  private isLimitFull(state: CellState, limit: Limit, now: number): boolean {
    const counter = counterOf(limit);
    const pending = this.unapplied.pendingPermits(counter) + this.suspects.heldPermits(counter);
    return limitIsFull(state, limit, pending, now);
  }

  private othersCouldBegin(
    state: CellState,
    now: number,
    sessions: readonly PlannableSession[],
  ): boolean {
    const choices = this.choose(state, now, sessions);
    const first = choices.next();
    choices.return();
    return first.done !== true;
  }

  private place(context: PlanContext, queue: Queue, capacity: NodeCapacity): ClaimItem {
    const { state, now } = context;
    const module = this.placer.chooseModule(context, queue, capacity);
    const session = capacity.record.id;
    const item: ClaimItem = { run: module.run.number, module: module.index, session };
    this.placer.placed(context, module, capacity);
    this.ranks.placed(context.policy, capacity);
    const tried = this.failing.placed(capacity.record.nodeId, module.run.spec.name, now);
    if (tried === 'all' || mustRunAlone(state, module)) closeCapacity(capacity);
    if (tried !== undefined) {
      context.avoiding.add(module.run.spec.name);
      context.narrowed.clear();
    }
    this.proposals.plan({ module, item, holding: this.unapplied.claim(module, session) });
    this.ready.take(state, queue, capacity.record, now, module);
    return item;
  }

  /** Ends a proposal: releases its reservation and requeues the module if it is still ready. */
  private takeBack(state: CellState, { module, holding }: Proposal): void {
    this.unapplied.unclaim(holding);
    if (module.phase !== 'claimed') this.placer.ended(module);
    this.ready.putBack(state, module);
  }
}
