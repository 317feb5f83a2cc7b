/**
 * Replicates files whose holders the Raft log does not track: files and large bundles submitted
 * with a run, module logs and checkpoints. Each is stored on two nodes, so that it survives the
 * loss of the node that accepted or produced it. Nothing waits for these copies, but see
 * `blobs/task-copies.ts`.
 *
 * The choice of nodes depends only on the run or module and on the available nodes, so a new leader
 * chooses the same ones. Submitted files also avoid slow links.
 *
 * All files, including the logs of recently finished runs, are rescanned when a node is lost, when
 * a second node joins and after an election. The scan is done in small steps, so that it does not
 * delay heartbeats.
 */
import {
  blobsOf,
  blobsOfOutcome,
  submittedBlobs,
  type BlobRef,
} from '../../../core/cell/spec/files/files.ts';
import { isTemporary } from '../../../core/cell/rules/joined-nodes.ts';
import { isTaskModule } from '../../../core/cell/spec/task-modules.ts';
import { logRefs } from '../../../core/cell/state/files/blob-refs.ts';
import { listedFile } from '../../../core/cell/state/foreach.ts';
import {
  isFinal,
  moduleAt,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../../../core/cell/state/state.ts';
import { withoutUnsent } from '../../../core/cell/state/requests/uploads.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import { trimOldest } from '../../../core/lib/collections/trim-oldest.ts';
import type { NodeId, RunNumber } from '../../../core/lib/ids.ts';
import { totalSize } from '../../../core/lib/total-size.ts';
import type { NodeContext } from '../../context.ts';
import type { Routine } from '../../routine.ts';
import type { CopyRequests } from '../../blobs/copy-requests.ts';
import {
  COPIES,
  COPIES_TICK_MS,
  UNTRACKED_RETRY_MS,
  UNTRACKED_REQUESTS_MAX,
  UNTRACKED_SCAN_MAX,
  UNTRACKED_QUEUE_MAX,
  UNTRACKED_ATTEMPTS_MAX,
} from '../../blobs/limits.ts';
import { slowLast, type RateTo } from '../../blobs/links/slow-nodes.ts';
import { rankedNodes, temporaryLast } from '../../blobs/ranked-nodes.ts';
import { isWorkerHolder } from '../../../core/lib/worker-ids.ts';
import type { SpreadCopies } from '../repair/spread-copies.ts';
import { isCopyDeferred } from './deferred-inputs.ts';

export interface UntrackedCopiesInit {
  readonly context: NodeContext;
  readonly requests: Pick<CopyRequests, 'ask' | 'recentKeepers'>;
  readonly state: () => CellState;
  /** Copies the lists that are spread over several nodes. Without it, no list is spread. */
  readonly spread?: Pick<SpreadCopies, 'begin' | 'covers'>;
  readonly rateTo?: RateTo;
}

/** Files that two nodes should store. */
interface Wanted {
  readonly what: 'brought' | 'logs' | 'checkpoint';
  readonly run: RunNumber;
  /** The module's index; -1 for files submitted with the run. */
  readonly module: number;
  readonly refs: readonly BlobRef[];
  /**
   * The node that already has the files, which counts as one of the two replicas; '' if unknown.
   */
  readonly first: NodeId | '';
  readonly tries: number;
  readonly isOfTask?: boolean;
}

/** The node that received each run's submitted files. */
type Holders = WeakMap<RunRecord, NodeId>;

export class UntrackedCopies {
  readonly #init: UntrackedCopiesInit;
  readonly #routine: Routine;
  /** The cancel functions of the unanswered copy requests. */
  readonly #open = new Set<() => void>();
  /** The nodes that have forwarded submissions, by request key. */
  readonly #accepting = new Map<string, NodeId>();
  readonly #holders: Holders = new WeakMap();
  /** The rates by which each run's nodes were chosen, so that a later scan finds the same nodes. */
  readonly #rates = new WeakMap<RunRecord, Map<NodeId, number>>();
  #due: Wanted[] = [];
  /** Failed copies, ordered by the time of their next attempt (monotonic ms). */
  #later: { readonly at: number; readonly wanted: Wanted }[] = [];
  #walk: Iterator<Wanted | undefined> | undefined;
  /**
   * The nodes lost since the current scan started. The next scan covers the files that those nodes
   * stored. `all` requests a scan of all files.
   */
  #again: Set<NodeId> | 'all' = new Set();
  #stopped = false;

  constructor(init: UntrackedCopiesInit) {
    this.#init = init;
    this.#routine = init.context.routine(
      () => COPIES_TICK_MS,
      () => this.#step(),
    );
  }

  stop(): void {
    this.#stopped = true;
    this.#routine.cancel();
    for (const giveUp of this.#open) giveUp();
    this.#open.clear();
  }

  /** Notes the node that has the files of a run that is about to be submitted. */
  acceptedBy(requestKey: string, node: NodeId): void {
    this.#accepting.set(requestKey, node);
    trimOldest(this.#accepting, UNTRACKED_QUEUE_MAX);
  }

  /**
   * Replicates the files submitted with a run.
   * @param holder The node that received them. Its copy counts as one of the two, unless the node is
   * temporary. The log does not record it, so a later leader chooses two nodes by rank.
   */
  came(run: RunNumber, holder?: NodeId): void {
    const state = this.#init.state();
    const record = state.runs.get(run);
    if (record === undefined) return;
    const first = holder ?? this.#accepting.get(record.requestKey);
    this.#accepting.delete(record.requestKey);
    if (first !== undefined && !isTemporary(state, first)) this.#holders.set(record, first);
    if (state.finished.has(run)) return;
    if (first !== undefined) this.#init.spread?.begin(record, first);
    this.#add(broughtWith(state, record, this.#holders));
  }

  /** Returns the node that probably received a run's files. A later leader knows only the reader. */
  receiverOf(run: RunRecord): NodeId | undefined {
    const known = this.#holders.get(run) ?? this.#accepting.get(run.requestKey);
    return known ?? (run.spec.readerNode as NodeId | undefined);
  }

  /** Returns the node that received an item's submitted file, if it is known and online. */
  originOf(module: ModuleRecord): NodeId | undefined {
    const file = module.item === -1 ? undefined : listedFile(module);
    if (file === undefined || file.producer !== undefined || file.files.share !== undefined)
      return undefined;
    const origin = this.#holders.get(module.run);
    return origin !== undefined && this.#init.state().sessionOfNode.has(origin)
      ? origin
      : undefined;
  }

  /**
   * Replicates the module log of an execution that has ended, if the log is large enough to be
   * stored as a blob.
   */
  ended(module: ModuleRecord): void {
    const { outcome, executions } = module;
    if (outcome?.log === undefined && outcome?.files === undefined && executions.length === 0)
      return;
    this.#add(logsOf(module));
  }

  checkpointed(module: ModuleRecord): void {
    this.#add(checkpointOf(module));
  }

  /** Rescans everything when a second node joins, because earlier files have only one copy. */
  nodeCame(): void {
    if (this.#init.state().sessionOfNode.size <= COPIES) this.rebuild();
  }

  /** Schedules new copies of the files that a lost node stored. */
  nodeWent(node: NodeId): void {
    if (this.#again !== 'all') this.#again.add(node);
    this.#routine.wake();
  }

  /**
   * Rescans everything, because a new leader does not know which copies its predecessor requested.
   */
  rebuild(): void {
    this.#again = 'all';
    this.#routine.wake();
  }

  #add(wanted: Wanted): void {
    if (wanted.refs.length === 0 || this.#stopped) return;
    if (this.#due.length < UNTRACKED_QUEUE_MAX) this.#due.push(wanted);
    else this.#again = 'all';
    this.#routine.wake();
  }

  /** Requests the next batch of copies. Returns whether any work remains. */
  #step(): boolean {
    const now = this.#init.context.now();
    while (this.#later[0] !== undefined && this.#later[0].at <= now)
      this.#due.push(this.#later.shift()!.wanted);
    const due = this.#due;
    let taken = 0;
    while (taken < due.length && this.#open.size < UNTRACKED_REQUESTS_MAX)
      this.#ensure(due[taken++]!);
    due.splice(0, taken);
    for (
      let looked = 0;
      looked < UNTRACKED_SCAN_MAX && this.#open.size < UNTRACKED_REQUESTS_MAX;
      looked++
    ) {
      this.#walk ??= this.#nextWalk();
      if (this.#walk === undefined) break;
      const { value, done } = this.#walk.next();
      if (done === true) this.#walk = undefined;
      else if (value !== undefined) this.#ensure(value);
    }
    return (
      due.length > 0 ||
      this.#later.length > 0 ||
      this.#open.size > 0 ||
      this.#walk !== undefined ||
      this.#isWalkDue
    );
  }

  get #isWalkDue(): boolean {
    return this.#again === 'all' || this.#again.size > 0;
  }

  #nextWalk(): Iterator<Wanted | undefined> | undefined {
    if (!this.#isWalkDue) return undefined;
    const gone = this.#again;
    this.#again = new Set();
    return this.#wantedOf(gone);
  }

  /**
   * Yields the files to check.
   * @param gone The lost nodes. Only files that had a copy on one of them are yielded.
   */
  *#wantedOf(gone: ReadonlySet<NodeId> | 'all'): Generator<Wanted | undefined> {
    for (const wanted of everything(this.#init.state(), this.#holders)) {
      const isHit =
        gone === 'all' ||
        (wanted !== undefined &&
          wanted.refs.length > 0 &&
          this.#nodesFor(wanted, gone).some((node) => gone.has(node)));
      yield isHit && wanted !== undefined && wanted.refs.length > 0 ? wanted : undefined;
    }
  }

  /**
   * Returns the two nodes that should store these files.
   * @param more Nodes to consider in addition to those with a session.
   */
  #nodesFor({ what, run, module, first }: Wanted, more: Iterable<NodeId> = []): NodeId[] {
    const nodes = new Set([...this.#init.state().sessionOfNode.keys(), ...more]);
    const holders = [...nodes].filter((node) => node === first);
    const ranked = rankedNodes([...nodes], run, module).filter((node) => node !== first);
    const others = what === 'brought' ? this.#slowLast(run, ranked) : ranked;
    return [...holders, ...temporaryLast(this.#init.state(), others)].slice(0, COPIES);
  }

  #slowLast(run: RunNumber, nodes: readonly NodeId[]): readonly NodeId[] {
    const { state, rateTo } = this.#init;
    const record = state().runs.get(run);
    if (record === undefined || rateTo === undefined) return nodes;
    const rates = getOrCreate(this.#rates, record, () => new Map<NodeId, number>());
    const bytes = totalSize(submittedBlobs(record.spec));
    return slowLast(nodes, bytes, (node) => getOrCreate(rates, node, () => rateTo(node)));
  }

  /** Turns each spread list into a plain blob, because its files are copied stripe by stripe. */
  #withoutSpread({ what, run, refs }: Wanted): readonly BlobRef[] {
    const { state, spread } = this.#init;
    const record = state().runs.get(run);
    if (what !== 'brought' || record === undefined || spread === undefined) return refs;
    return refs.map((ref) => (spread.covers(record, ref.cid) ? { ...ref, tree: false } : ref));
  }

  #ensure(given: Wanted): void {
    const { context, requests, state } = this.#init;
    // Before a retry, reload the files: the checkpoint or log may have changed, or the run may be
    // gone.
    const wanted = given.tries === 0 ? given : asNow(state(), given, this.#holders);
    if (wanted === undefined || wanted.refs.length === 0) return;
    let ends = 0;
    let worse = 0;
    // The many runs of a task bring the same code.
    const hasFiles = (node: NodeId): boolean =>
      wanted.isOfTask === true &&
      wanted.refs.every((ref) => requests.recentKeepers(ref).includes(node));
    if ([...state().sessionOfNode.keys()].every(hasFiles)) return;
    const nodes = this.#nodesFor(wanted).filter((node) => !hasFiles(node));
    for (const node of nodes) {
      const end = (isWhole: boolean): void => {
        this.#open.delete(giveUp);
        ends++;
        if (!isWhole) worse++;
        const isDueAgain =
          ends === nodes.length &&
          worse > 0 &&
          given.tries + 1 < UNTRACKED_ATTEMPTS_MAX &&
          this.#later.length < UNTRACKED_QUEUE_MAX;
        if (isDueAgain)
          this.#later.push({
            at: context.now() + UNTRACKED_RETRY_MS,
            wanted: { ...wanted, tries: given.tries + 1 },
          });
      };
      const giveUp = requests.ask({
        node,
        refs: this.#withoutSpread(wanted),
        holders: wanted.first === '' ? [] : [wanted.first],
        check: false,
        urgent: false,
        done: (how) => end(how === 'whole'),
      });
      this.#open.add(giveUp);
    }
  }
}

/**
 * Yields all files that need two copies. It yields undefined for skipped runs, so that the caller
 * can count its steps.
 */
function* everything(state: CellState, holders: Holders): Generator<Wanted | undefined> {
  for (const run of state.runs.values()) {
    // `Repair` copies the files of finished runs, and does so without evicting other files.
    if (state.finished.has(run.number)) {
      yield undefined;
      continue;
    }
    yield broughtWith(state, run, holders);
    for (const module of run.modules) {
      yield logsOf(module);
      if (module.checkpoint !== null) yield checkpointOf(module);
    }
  }
}

function asNow(
  state: CellState,
  { what, run, module }: Wanted,
  holders: Holders,
): Wanted | undefined {
  const record = state.runs.get(run);
  if (record === undefined) return undefined;
  if (what === 'brought')
    return state.finished.has(run) ? undefined : broughtWith(state, record, holders);
  const of = moduleAt(state, run, module);
  if (of === undefined) return undefined;
  return what === 'logs' ? logsOf(of) : checkpointOf(of);
}

function broughtWith(state: CellState, run: RunRecord, holders: Holders): Wanted {
  const refs = [...submittedBlobs(run.spec)]
    .flatMap((files) => [...blobsOf(files)])
    .filter(({ cid }) => !isCopyDeferred(run, cid));
  return {
    what: 'brought',
    run: run.number,
    module: -1,
    refs: withoutUnsent(state, run, refs),
    first: holders.get(run) ?? '',
    isOfTask: run.spec.modules.some(isTaskModule),
    tries: 0,
  };
}

/**
 * Returns the module logs that are stored as blobs, plus the module's artifacts if it failed. Most
 * modules have neither.
 */
function logsOf(module: ModuleRecord): Wanted {
  return {
    what: 'logs',
    run: module.run.number,
    module: module.index,
    refs: [
      ...logRefs(module),
      ...(module.phase === 'failed' ? blobsOfOutcome(module.outcome) : []),
    ],
    first: isWorkerHolder(module.nodeId) ? '' : module.nodeId,
    tries: 0,
  };
}

/** Returns the checkpoint that the module's next execution would resume from. */
function checkpointOf(module: ModuleRecord): Wanted {
  const { checkpoint, nodeId } = module;
  return {
    what: 'checkpoint',
    run: module.run.number,
    module: module.index,
    refs: checkpoint === null || isFinal(module.phase) ? [] : [...blobsOf(checkpoint.files)],
    first: nodeId,
    tries: 0,
  };
}
