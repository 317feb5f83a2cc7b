/**
 * Keeps artifacts available. While a run needs them, two nodes should store them and the log should
 * record which. Under-replicated files are copied to another node. If no node has them any more and
 * they are still needed, the module runs again (the `invalidate` command).
 *
 * The target of a copy depends only on the module, the available nodes and their links, so a new
 * leader usually chooses the same one. What the log does not record is discovered by querying nodes.
 */
import { moduleName, specOf } from '../../../core/cell/state/accessors.ts';
import {
  mustRebuildIfLost,
  areFilesWanted,
  isRecorded,
  itemOf,
  makesFinalArtifacts,
  presentHolders,
  consumedFiles,
  copiesWanted,
  isAwaitedLeftOver,
} from '../../../core/cell/state/files/copies.ts';
import { blobsOfOutcome } from '../../../core/cell/spec/files/files.ts';
import { learnedDurationMs } from '../../../core/cell/state/history/duration-history.ts';
import { UNABLE_MAX } from '../../../core/cell/spec/limits.ts';
import { invalidateProblem } from '../../../core/cell/rules/invalidate.ts';
import {
  isFinal,
  isRunFinal,
  moduleAt,
  type CellState,
  type ModuleRecord,
} from '../../../core/cell/state/state.ts';
import type { HolderItem, LostItem, ResultItem } from '../../../core/cell/spec/types.ts';
import type { NodeId, RunNumber } from '../../../core/lib/ids.ts';
import { totalSize } from '../../../core/lib/total-size.ts';
import type { Routine } from '../../routine.ts';
import type { CopyOrder } from '../../blobs/copy-order.ts';
import { CheckpointIntake, type CheckpointOf } from '../results/checkpoint-intake.ts';
import { isTemporary } from '../../../core/cell/rules/joined-nodes.ts';
import { CheckpointHandOver, type CheckpointHandOverInit } from './checkpoint-hand-over.ts';
import { Confirmations } from './confirmations.ts';
import type { CopiesInit } from './copies-init.ts';
import type { CopyOutcome } from '../../blobs/copy-requests.ts';
import {
  COPIES,
  COPY_REQUESTS_MAX,
  COPIES_SCAN_MAX,
  COPIES_TICK_MS,
  COPY_BACKOFF_MS,
  COPY_WAIT_MS,
  FULL_NODE_BACKOFF_MS,
  HOLDERS_PER_ENTRY_MAX,
  LEAVE_REQUEST_TTL_MS,
  LOSS_GRACE_MAX_MS,
  LOSS_GRACE_MIN_MS,
} from '../../blobs/limits.ts';
import { slowLast } from '../../blobs/links/slow-nodes.ts';
import { rankedNodes, temporaryLast } from '../../blobs/ranked-nodes.ts';
import { producersFor } from '../../../core/cell/state/lists/same-row.ts';

type Init = CopiesInit &
  Pick<CheckpointHandOverInit, 'inventory'> & { readonly inCopyOrder: CopyOrder };

/** A module whose artifacts are under-replicated. */
interface Short {
  readonly module: ModuleRecord;
  /**
   * The module generation that produced these files. Responses are ignored once the module has a
   * later generation.
   */
  readonly generation: number;
  /** When the last holder became unavailable, in monotonic ms. */
  lostAt: number | undefined;
  /** When a node last searched for the files and found no source. */
  missedAt: number;
  /** Recorded holders from which another node failed to fetch the files. */
  readonly doubted: Set<NodeId>;
  /** For a reused result, when its holders were last asked to confirm the files. */
  confirmedAt: number;
  /** When rerunning the module was last proposed. */
  proposedAt: number;
  /** The cancel function of the open copy request to each node. */
  readonly asking: Map<NodeId, () => void>;
  /** Nodes that get no further request before this time (monotonic ms). */
  readonly restUntil: Map<NodeId, number>;
  /**
   * Nodes that reported having the files but are not recorded in the log yet. Each counts as a
   * holder until the given time (monotonic ms).
   */
  readonly came: Map<NodeId, number>;
}

/** A node that is leaving. Its copies can still serve as sources, but do not count as replicas. */
interface Leaving {
  /** It is set for a temporary node. */
  checkpoints?: CheckpointHandOver;
  /** Modules whose files exist only on this node. */
  readonly last: Set<ModuleRecord>;
  /**
   * When the node last requested to leave (monotonic ms). It repeats the request until it is
   * released.
   */
  askedAt: number;
}

export class Copies {
  readonly checkpoints: CheckpointIntake;
  readonly #init: Init;
  readonly #short = new Map<ModuleRecord, Short>();
  /**
   * Nodes without disk space. They are the last choice for copies until this time (monotonic ms).
   */
  readonly #fullUntil = new Map<NodeId, number>();
  readonly #leaving = new Map<NodeId, Leaving>();
  readonly #confirmations: Confirmations;
  #changes: HolderItem[] = [];
  #lost: LostItem[] = [];
  #asked = 0;
  readonly #ticks: Routine;
  /**
   * Cached set of nodes that have a session and are not leaving; undefined if it must be
   * recomputed.
   */
  #stay: ReadonlySet<NodeId> | undefined;
  /** Where the next tick resumes, since each tick examines a bounded number of modules. */
  #cursor: Iterator<Short> = this.#short.values();
  #stopped = false;

  constructor(init: Init) {
    this.#init = init;
    this.checkpoints = new CheckpointIntake({
      ...init,
      couldKeep: (node, checkpoint) => this.#couldKeepCheckpoint(this.staying(), node, checkpoint),
    });
    this.#confirmations = new Confirmations({
      ...init,
      missing: (module) => {
        if (isUnconfirmed(module)) this.#shortOf(module).missedAt = init.context.now();
      },
    });
    this.#ticks = init.context.routine(
      () => COPIES_TICK_MS,
      () => this.#tick(),
    );
  }

  /** Examines all files once. Called by a newly elected leader. */
  rebuild(): void {
    this.#each((module) => {
      this.#consider(module);
      if (isUnconfirmed(module)) this.#confirm(module);
    });
  }

  stop(): void {
    this.#stopped = true;
    this.#ticks.cancel();
    this.checkpoints.stop();
    this.#confirmations.stop();
    for (const short of this.#short.values()) this.#drop(short);
  }

  /**
   * Handles a change to a module's phase. The module may have finished with artifacts to replicate,
   * or may be running again.
   */
  made(run: RunNumber, module: number): void {
    const state = this.#init.state();
    const record = moduleAt(state, run, module);
    if (record === undefined) return;
    this.#consider(record);
    this.#confirm(record);
    // A module that runs again needs its input files again. Recheck them, because their holders may
    // have left in the meantime.
    if (record.generation > 1 && !isFinal(record.phase))
      for (const source of sourcesOf(record)) this.#consider(source);
  }

  /** Examines applied results, including rejected ones, for reports of missing input files. */
  resultsApplied(items: readonly ResultItem[]): void {
    for (const { run, module, outcome } of items)
      if (outcome.error?.code === 'INPUT_MISSING') this.missed(run, module);
  }

  /**
   * Re-examines modules after the removal of a holder was committed. Before the commit, their files
   * still appeared to be fully replicated.
   */
  holdersChanged(items: readonly HolderItem[]): void {
    for (const { run, module, on } of this.#stopped ? [] : items) {
      const record = on ? undefined : moduleAt(this.#init.state(), run, module);
      if (record !== undefined) this.#consider(record);
    }
  }

  /** Handles a new run, which may reuse the results of earlier runs. */
  submitted(run: RunNumber): void {
    const state = this.#init.state();
    for (const module of state.runs.get(run)?.modules ?? []) {
      if (module.outcome?.files === undefined) continue;
      this.#consider(module);
      this.#confirm(module);
    }
  }

  /**
   * Handles a node joining. If it is the cluster's second node, all files are examined, because
   * none could be replicated before.
   */
  nodeCame(node: NodeId): void {
    this.#leaving.delete(node);
    this.#stay = undefined;
    if (this.staying().size <= COPIES) this.#each((module) => this.#consider(module));
  }

  nodeWent(node: NodeId): void {
    this.#leaving.delete(node);
    this.#fullUntil.delete(node);
    this.#stay = undefined;
    this.#each((module) => {
      if (module.holders.includes(node)) this.#consider(module);
    });
  }

  /**
   * Handles a worker's failure to fetch a module's input files. Every recorded holder of those
   * files is asked to verify its copy.
   */
  missed(run: RunNumber, module: number): void {
    const taker = moduleAt(this.#init.state(), run, module);
    if (this.#stopped || taker === undefined || isRunFinal(taker.run.phase)) return;
    for (const source of sourcesOf(taker)) {
      if (!areFilesWanted(source)) continue;
      const short = this.#shortOf(source);
      for (const node of presentHolders(this.#init.state(), source)) short.doubted.add(node);
    }
  }

  /**
   * Replicates the files that exist only on a leaving node, including those of finished runs.
   * @returns How many modules still have their files only on that node.
   */
  handOver(node: NodeId): number {
    const state = this.#init.state();
    const leaving = this.#leaving.get(node) ?? this.#begins(node);
    leaving.askedAt = this.#init.context.now();
    const { last } = leaving;
    const stay = this.staying();
    for (const module of last) {
      if (
        stay.size === 0 ||
        !isRecorded(state, module) ||
        module.holders.some((holder) => stay.has(holder))
      )
        last.delete(module);
      else this.#shortOf(module);
    }
    return Math.max(last.size, leaving.checkpoints?.isCopying === true ? 1 : 0);
  }

  /** Whether the node is temporary and leaving, and staying or permanent nodes have all checkpoints. */
  hasHandedOverCheckpoints(node: NodeId): boolean {
    return this.#leaving.get(node)?.checkpoints?.isComplete === true;
  }

  #begins(node: NodeId): Leaving {
    const leaving: Leaving = { last: new Set(), askedAt: 0 };
    for (const run of this.#init.state().runs.values())
      for (const module of run.modules) if (module.holders.includes(node)) leaving.last.add(module);
    this.#leaving.set(node, leaving);
    this.#stay = undefined;
    if (isTemporary(this.#init.state(), node)) {
      leaving.checkpoints = new CheckpointHandOver(
        {
          ...this.#init,
          couldKeep: (from, checkpoint) =>
            this.#couldKeepCheckpoint(this.keepers(), from, checkpoint),
        },
        node,
      );
      leaving.checkpoints.start(() => !this.#stopped && this.#leaving.get(node) === leaving);
    }
    this.#ticks.wake();
    return leaving;
  }

  /**
   * Returns the nodes to name when results from `node` need another copy. `lacksCopies` demands one
   * until every node with a session has failed to make it, so leaving nodes are the last resort.
   */
  couldKeepResults(node: NodeId, items: readonly ResultItem[]): NodeId[] {
    const keepers = this.#rankOthers(this.keepers(node), node);
    const haveAllFailed = ({ unable = [] }: ResultItem): boolean =>
      keepers.every((keeper) => unable.includes(keeper));
    if (!items.some(haveAllFailed)) return keepers;
    return this.#rankOthers(this.#init.state().sessionOfNode.keys(), node);
  }

  #couldKeepCheckpoint(
    candidates: Iterable<NodeId>,
    source: NodeId,
    { run, module, size }: CheckpointOf,
  ): NodeId[] {
    const others = [...candidates].filter((other) => other !== source);
    return this.#init.inCopyOrder(rankedNodes(others, run, module), size).slice(0, UNABLE_MAX);
  }

  /** Returns the candidates other than `source`, with full disks last. */
  #rankOthers(candidates: Iterable<NodeId>, source: NodeId): NodeId[] {
    const now = this.#init.context.now();
    const others = temporaryLast(
      this.#init.state(),
      [...candidates].filter((other) => other !== source),
    );
    const isFull = (other: NodeId): number => ((this.#fullUntil.get(other) ?? 0) > now ? 1 : 0);
    return others.toSorted((a, b) => isFull(a) - isFull(b)).slice(0, UNABLE_MAX);
  }

  #each(visit: (module: ModuleRecord) => void): void {
    for (const run of this.#init.state().runs.values()) {
      if (isRunFinal(run.phase)) continue;
      for (const module of run.modules) if (module.outcome?.files !== undefined) visit(module);
    }
  }

  #consider(module: ModuleRecord): void {
    if (this.#isShort(module)) this.#shortOf(module);
  }

  /**
   * Checks that the files of a reused result still exist. If they are gone, the result is dropped,
   * and the module runs again if its run is unfinished.
   */
  #confirm(module: ModuleRecord): void {
    if (this.#stopped || module.reusedFrom === 0 || !isRecorded(this.#init.state(), module)) return;
    if (isUnconfirmed(module)) this.#shortOf(module).confirmedAt = this.#init.context.now();
    this.#confirmations.ask(module);
  }

  #shortOf(module: ModuleRecord): Short {
    const present = this.#short.get(module);
    if (present?.generation === module.generation) return present;
    if (present !== undefined) this.#drop(present);
    const short: Short = {
      module,
      generation: module.generation,
      lostAt: undefined,
      missedAt: -Infinity,
      confirmedAt: -Infinity,
      proposedAt: -Infinity,
      doubted: new Set(),
      asking: new Map(),
      restUntil: new Map(),
      came: new Map(),
    };
    this.#short.set(module, short);
    this.#ticks.wake();
    return short;
  }

  /** Returns the nodes that have a session and are not leaving. */
  staying(): ReadonlySet<NodeId> {
    this.#stay ??= new Set(
      [...this.#init.state().sessionOfNode.keys()].filter((node) => !this.#leaving.has(node)),
    );
    return this.#stay;
  }

  /**
   * Returns the nodes on which a copy lasts: those that stay, or if none does, the permanent ones,
   * which will come back with their files.
   * @param source A node that does not count as staying, because the copy is made from it.
   */
  keepers(source?: NodeId): ReadonlySet<NodeId> {
    const staying = this.staying();
    for (const node of staying) if (node !== source) return staying;
    const state = this.#init.state();
    const nodes = [...state.sessionOfNode.keys()];
    return new Set(nodes.filter((node) => !isTemporary(state, node)));
  }

  #isHandedOver(module: ModuleRecord): boolean {
    return [...this.#leaving.values()].some(({ last }) => last.has(module));
  }

  /**
   * Whether the module's files are under-replicated.
   * @param came Nodes that have the files but are not recorded in the log yet.
   */
  #isShort(module: ModuleRecord, came: ReadonlyMap<NodeId, number> = nobody): boolean {
    if (!isRecorded(this.#init.state(), module)) return false;
    const isWanted = areFilesWanted(module);
    if (
      !isWanted &&
      !(isUnconfirmed(module) && mustRebuildIfLost(module)) &&
      !isAwaitedLeftOver(module) &&
      !this.#isHandedOver(module)
    )
      return false;
    const stay = this.staying();
    const wanted = Math.min(isWanted && !awaitsDelivery(module, stay) ? COPIES : 1, stay.size);
    const holders =
      came.size === 0 ? module.holders : [...new Set([...module.holders, ...came.keys()])];
    return holders.filter((node) => stay.has(node)).length < wanted;
  }

  #drop(short: Short): void {
    this.#asked -= short.asking.size;
    for (const giveUp of short.asking.values()) giveUp();
    this.#short.delete(short.module);
  }

  /** Examines the next batch of under-replicated modules. Returns whether any work remains. */
  #tick(): boolean {
    const now = this.#init.context.now();
    // A node that no longer sends leave requests has either left or decided to stay, so stop
    // treating it as leaving.
    for (const [node, { askedAt }] of this.#leaving) {
      if (now - askedAt >= LEAVE_REQUEST_TTL_MS) this.nodeCame(node);
    }
    for (let looked = 0; looked < COPIES_SCAN_MAX; looked++) {
      const { value, done } = this.#cursor.next();
      if (done === true) {
        this.#cursor = this.#short.values();
        break;
      }
      this.#look(value);
    }
    this.#propose();
    return this.#short.size > 0 || this.#leaving.size > 0;
  }

  #look(short: Short): void {
    const { module, doubted } = short;
    if (module.generation !== short.generation || !isRecorded(this.#init.state(), module))
      return this.#drop(short);
    // Keep the entry while verification requests are open, because their responses decide whether a
    // copy is missing.
    if (doubted.size + short.asking.size === 0 && !isUnconfirmed(module) && !this.#isShort(module))
      return this.#drop(short);
    const state = this.#init.state();
    const now = this.#init.context.now();
    const present = presentHolders(state, module);
    short.lostAt = present.length > 0 ? undefined : (short.lostAt ?? now);
    if (this.#isLost(short, now) && now - short.proposedAt >= COPY_BACKOFF_MS) {
      short.proposedAt = now;
      this.#lost.push(itemOf(module));
    }
    for (const doubt of doubted) {
      if (short.asking.has(doubt)) continue;
      doubted.delete(doubt);
      if (present.includes(doubt)) this.#ask(short, doubt, true);
    }
    // Repeat the confirmation request, because no holder responded or the confirmation was not
    // committed.
    if (isUnconfirmed(module) && now - short.confirmedAt >= COPY_BACKOFF_MS) this.#confirm(module);
    for (const [node, until] of short.came) if (until <= now) short.came.delete(node);
    if (
      short.asking.size > 0 ||
      this.#asked >= COPY_REQUESTS_MAX ||
      !this.#isShort(module, short.came)
    )
      return;
    const node = this.#candidate(short, now);
    if (node !== undefined) this.#ask(short, node, false);
  }

  /**
   * Whether the module must run again to recreate its files. That is the case if:
   * - its holders have been gone for the grace period, and a search has failed since; or
   * - all holders reported losing the files, so there is no node to wait for; or
   * - it is a reused result that no node confirms, so its run would otherwise wait forever.
   */
  #isLost({ module, lostAt, missedAt, asking }: Short, now: number): boolean {
    const state = this.#init.state();
    if (lostAt === undefined || invalidateProblem(state, module) !== '') return false;
    const isGone = module.holders.length === 0;
    if (!isGone && now - lostAt < graceMs(state, module)) return false;
    if (isUnconfirmed(module) && asking.size === 0 && now - lostAt >= COPY_WAIT_MS) return true;
    return missedAt !== -Infinity && (isGone || missedAt >= lostAt);
  }

  /** Returns the next node to request a copy from. Full nodes come last. */
  #candidate({ module, restUntil }: Short, now: number): NodeId | undefined {
    const stay = [...this.staying()];
    const nodes = stay.filter(
      (node) => !module.holders.includes(node) && (restUntil.get(node) ?? 0) <= now,
    );
    const ranked = temporaryLast(this.#init.state(), this.#inOrderFor(module, nodes));
    const any = ranked.find((node) => (this.#fullUntil.get(node) ?? 0) <= now);
    // If no holder is online, ask even a node with a full disk, because its search may find the
    // files elsewhere.
    return (
      any ??
      (presentHolders(this.#init.state(), module).length === 0 ? (ranked[0] ?? stay[0]) : undefined)
    );
  }

  /** With `oneCopy`, the reader comes first, because it is about to download the files anyway. */
  #inOrderFor({ run, index, template, outcome }: ModuleRecord, nodes: readonly NodeId[]): NodeId[] {
    const bytes = totalSize(Object.values(outcome?.files ?? {}));
    const ranked = slowLast(rankedNodes(nodes, run.number, index), bytes, this.#init.rateTo);
    const reader =
      run.spec.oneCopy === true && makesFinalArtifacts(run.spec, template)
        ? run.spec.readerNode
        : undefined;
    return ranked.toSorted((a, b) => Number(b === reader) - Number(a === reader));
  }

  #ask(short: Short, node: NodeId, check: boolean): void {
    const { module } = short;
    this.#asked++;
    const giveUp = this.#init.requests.ask({
      node,
      refs: blobsOfOutcome(module.outcome),
      holders: presentHolders(this.#init.state(), module),
      check,
      urgent: this.#isHandedOver(module),
      done: (end) => {
        this.#asked--;
        short.asking.delete(node);
        if (this.#short.get(module) === short && module.generation === short.generation)
          this.#answered(short, node, end);
      },
    });
    short.asking.set(node, giveUp);
  }

  #answered(short: Short, node: NodeId, end: CopyOutcome): void {
    const { context } = this.#init;
    const { module } = short;
    const now = context.now();
    short.restUntil.set(node, now + COPY_BACKOFF_MS);
    const had = module.holders.includes(node);
    if (end === 'whole' && !had) {
      short.came.set(node, now + COPY_BACKOFF_MS);
      this.#changes.push({ ...itemOf(module), node, on: true });
    }
    if (end === 'full') this.#fullUntil.set(node, now + FULL_NODE_BACKOFF_MS);
    if (end !== 'missing') return;
    short.missedAt = now;
    if (had) {
      context.note(
        'warn',
        'copy-lost',
        `${context.nameOf(node)} no longer has the artifacts of module ${moduleName(module)} of run ${module.run.shortId}`,
        { node },
      );
      this.#changes.push({ ...itemOf(module), node, on: false });
    } else
      for (const holder of presentHolders(this.#init.state(), module)) short.doubted.add(holder);
  }

  #propose(): void {
    const { propose, stamp } = this.#init;
    while (this.#changes.length > 0)
      propose({
        type: 'holders',
        now: stamp(),
        items: this.#changes.splice(0, HOLDERS_PER_ENTRY_MAX),
      });
    while (this.#lost.length > 0)
      propose({
        type: 'invalidate',
        now: stamp(),
        items: this.#lost.splice(0, HOLDERS_PER_ENTRY_MAX),
      });
  }
}

/**
 * Whether the run cannot finish because the files of this reused result have not been confirmed
 * yet.
 */
function isUnconfirmed({ run, index }: ModuleRecord): boolean {
  return run.unconfirmed.has(index);
}

/**
 * Whether a streaming run's client is about to save the files from its own node, which makes them
 * spent. A copy would mostly arrive after that, so it is left to repair, which begins a little later.
 */
function awaitsDelivery(
  { run, template, holders }: ModuleRecord,
  stay: ReadonlySet<NodeId>,
): boolean {
  const { isReaderLocal, readerNode } = run.spec;
  return (
    run.streams &&
    isReaderLocal === true &&
    makesFinalArtifacts(run.spec, template) &&
    holders.some((node) => node === readerNode && stay.has(node)) &&
    copiesWanted(run.spec, template, readerNode) === 1
  );
}

const nobody: ReadonlyMap<NodeId, number> = new Map();

function sourcesOf(taker: ModuleRecord): Set<ModuleRecord> {
  return new Set(
    consumedFiles(specOf(taker)).flatMap((input) => producersFor(taker, input.module)),
  );
}

/**
 * Returns how long to wait for unreachable files before recreating them. The wait equals the time
 * it took to produce them, so the total delay is at most twice the optimum, whether or not their
 * node returns. For a reused result, the module's duration in earlier runs is used.
 */
function graceMs(state: CellState, { run, outcome, template }: ModuleRecord): number {
  const tookMs =
    outcome?.durationMs ||
    learnedDurationMs(state, run.spec.name, run.spec.modules[template]!.name) ||
    0;
  return Math.min(LOSS_GRACE_MAX_MS, Math.max(LOSS_GRACE_MIN_MS, tookMs));
}
