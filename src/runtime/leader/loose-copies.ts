/**
 * Has two nodes keep files that the log does not count as outputs: files and large bundles that
 * came with a run, which shall outlive the node that accepted it, and logs and checkpoints, which
 * shall outlive the node that executes the module. Nothing waits for these copies.
 *
 * Which nodes keep them follows from the run or module and the nodes that are there, so a new
 * leader chooses the same. Everything is gone through again when a node goes, when a second one
 * comes, and by a new leader. That includes logs of runs that ended a short while ago, since the
 * last log of a run is as easily lost as any. It happens a few at a time, so that no heartbeat
 * waits for it.
 */
import { blobsOf, blobsOfOutcome, broughtFiles, type BlobRef } from '../../core/cell/spec/files.ts';
import { logRefs } from '../../core/cell/state/blob-refs.ts';
import {
  isFinal,
  moduleAt,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../../core/cell/state/state.ts';
import type { NodeId, RunNumber } from '../../core/lib/ids.ts';
import { INVENTORY_LEVEL } from '../../protocol/blob-codec.ts';
import type { NodeContext } from '../context.ts';
import type { Routine } from '../routine.ts';
import type { CopyRequests } from '../blobs/copy-requests.ts';
import {
  COPIES,
  COPIES_TICK_MS,
  LOGS_SETTLE_MS,
  LOOSE_AGAIN_MS,
  LOOSE_ASKED_MAX,
  LOOSE_LOOKED_MAX,
  LOOSE_QUEUE_MAX,
  LOOSE_TRIES_MAX,
} from '../blobs/limits.ts';
import { rankedNodes } from '../blobs/ranked-nodes.ts';

export interface LooseCopiesInit {
  readonly context: NodeContext;
  readonly requests: Pick<CopyRequests, 'ask'>;
  readonly state: () => CellState;
}

/** Files that two nodes shall have. */
interface Wanted {
  readonly what: 'brought' | 'logs' | 'checkpoint';
  readonly run: RunNumber;
  /** Position of the module; -1 for files that came with the run. */
  readonly module: number;
  readonly refs: readonly BlobRef[];
  /**
   * The node that has the files already, as far as is known; '' when it is not. It is one of the
   * two.
   */
  readonly first: NodeId | '';
  readonly tries: number;
}

export class LooseCopies {
  readonly #init: LooseCopiesInit;
  readonly #routine: Routine;
  /** Requests for copies that have no answer yet. Calling the function takes the request back. */
  readonly #open = new Set<() => void>();
  #due: Wanted[] = [];
  /**
   * Copies that were asked for in vain, in the order in which they are due again (monotonic ms).
   */
  #later: { readonly at: number; readonly wanted: Wanted }[] = [];
  #walk: Iterator<Wanted | undefined> | undefined;
  /**
   * Nodes that went since the present walk over all runs began. The next walk looks at files that
   * were there; `all`: at everything.
   */
  #again: Set<NodeId> | 'all' = new Set();
  #stopped = false;

  constructor(init: LooseCopiesInit) {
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

  /**
   * A run was submitted. The node that accepted it has its files, but the log does not say which
   * one that was, so two nodes are asked.
   */
  came(run: RunNumber): void {
    const { runs, finished } = this.#init.state();
    const record = runs.get(run);
    if (record !== undefined && !finished.has(run)) this.#add(broughtWith(record));
  }

  /** An execution of the module has ended, and may have left a long log. */
  ended(module: ModuleRecord): void {
    this.#add(logsOf(module));
  }

  checkpointed(module: ModuleRecord): void {
    this.#add(checkpointOf(module));
  }

  /** Looks at everything again when a second node comes: what was stored before that has one copy only. */
  nodeCame(): void {
    if (this.#init.state().sessionOfNode.size <= COPIES) this.rebuild();
  }

  /** Has the files that were on this node copied to another one. */
  nodeWent(node: NodeId): void {
    if (this.#again !== 'all') this.#again.add(node);
    this.#routine.wake();
  }

  /**
   * Looks at everything again, for a new leader that does not know which copies the one before it
   * has asked for.
   */
  rebuild(): void {
    this.#again = 'all';
    this.#routine.wake();
  }

  #add(wanted: Wanted): void {
    if (wanted.refs.length === 0 || this.#stopped) return;
    if (this.#due.length < LOOSE_QUEUE_MAX) this.#due.push(wanted);
    else this.#again = 'all';
    this.#routine.wake();
  }

  /** @returns whether anything is left to do. */
  #step(): boolean {
    const now = this.#init.context.now();
    while (this.#later[0] !== undefined && this.#later[0].at <= now)
      this.#due.push(this.#later.shift()!.wanted);
    const due = this.#due;
    let taken = 0;
    while (taken < due.length && this.#open.size < LOOSE_ASKED_MAX) this.#ensure(due[taken++]!);
    due.splice(0, taken);
    for (let looked = 0; looked < LOOSE_LOOKED_MAX && this.#open.size < LOOSE_ASKED_MAX; looked++) {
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
   * Files that have to be looked at.
   * @param gone nodes that are gone: only files that had a copy there are meant.
   */
  *#wantedOf(gone: ReadonlySet<NodeId> | 'all'): Generator<Wanted | undefined> {
    for (const wanted of everything(this.#init.state())) {
      const isHit =
        gone === 'all' ||
        (wanted !== undefined &&
          wanted.refs.length > 0 &&
          this.#nodesFor(wanted, gone).some((node) => gone.has(node)));
      yield isHit && wanted !== undefined && wanted.refs.length > 0 ? wanted : undefined;
    }
  }

  /**
   * The two nodes that shall have these files.
   * @param more nodes that count besides those that have a session.
   */
  #nodesFor({ run, module, first }: Wanted, more: Iterable<NodeId> = []): NodeId[] {
    const nodes = new Set([...this.#init.state().sessionOfNode.keys(), ...more]);
    return rankedNodes([...nodes], run, module)
      .toSorted((a, b) => Number(b === first) - Number(a === first))
      .slice(0, COPIES);
  }

  #ensure(given: Wanted): void {
    const { context, requests, state } = this.#init;
    // After a first try in vain there may be a newer checkpoint, another log, or no such run any
    // more.
    const wanted = given.tries === 0 ? given : asNow(state(), given);
    if (wanted === undefined || wanted.refs.length === 0) return;
    let ends = 0;
    let worse = 0;
    const nodes = this.#nodesFor(wanted);
    for (const node of nodes) {
      const end = (isWhole: boolean): void => {
        this.#open.delete(giveUp);
        ends++;
        if (!isWhole) worse++;
        const isDueAgain =
          ends === nodes.length &&
          worse > 0 &&
          given.tries + 1 < LOOSE_TRIES_MAX &&
          this.#later.length < LOOSE_QUEUE_MAX;
        if (isDueAgain)
          this.#later.push({
            at: context.now() + LOOSE_AGAIN_MS,
            wanted: { ...wanted, tries: given.tries + 1 },
          });
      };
      const giveUp = requests.ask({
        node,
        refs: wanted.refs,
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
 * Everything that two nodes shall have. It also gives undefined now and then, so that whoever goes
 * through it can count its steps.
 */
function* everything(state: CellState): Generator<Wanted | undefined> {
  for (const run of state.runs.values()) {
    const isOver = state.finished.has(run.number);
    // Once the repair is active it looks after finished runs, and it evicts nothing to do so.
    if (isOver && (state.level >= INVENTORY_LEVEL || run.finishedAt < state.now - LOGS_SETTLE_MS)) {
      yield undefined;
      continue;
    }
    if (!isOver) yield broughtWith(run);
    for (const module of run.modules) {
      yield logsOf(module);
      if (module.checkpoint !== null) yield checkpointOf(module);
    }
  }
}

function asNow(state: CellState, { what, run, module }: Wanted): Wanted | undefined {
  const record = state.runs.get(run);
  if (record === undefined) return undefined;
  if (what === 'brought') return state.finished.has(run) ? undefined : broughtWith(record);
  const of = moduleAt(state, run, module);
  if (of === undefined) return undefined;
  return what === 'logs' ? logsOf(of) : checkpointOf(of);
}

function broughtWith({ number, spec }: RunRecord): Wanted {
  return {
    what: 'brought',
    run: number,
    module: -1,
    refs: [...broughtFiles(spec)].flatMap((files) => [...blobsOf(files)]),
    first: '',
    tries: 0,
  };
}

/** Long logs of a module, and what it left when it failed. Most modules have neither. */
function logsOf(module: ModuleRecord): Wanted {
  return {
    what: 'logs',
    run: module.run.number,
    module: module.index,
    refs: [
      ...logRefs(module),
      ...(module.phase === 'failed' ? blobsOfOutcome(module.outcome) : []),
    ],
    first: module.nodeId,
    tries: 0,
  };
}

/** The checkpoint that the next execution of this module would go on from. */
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
