/**
 * Checks blob garbage collection. A sweep cannot see runs and copies recorded while it queries the
 * cell, so a blob counts as needed only if it is needed both when the sweep starts and when it is
 * deleted.
 *
 * @invariant S32 Housekeeping deletes nothing that is pinned or that a live run refers to, and no
 *   result pack of a retained run. Of a run that streams, a file is dropped only if its receiver
 *   has it durably, or the client can send it again.
 * @invariant L11 Files that are no longer needed are deleted. This is checked only if the retention
 *   is short and all wall clocks agree.
 */
import { KEEP_LAST_DEFAULT } from '../../../src/core/cell/spec/limits.ts';
import { findRun, findStoredJob, moduleName } from '../../../src/core/cell/state/accessors.ts';
import { packsOf } from '../../../src/core/cell/state/packs/refs.ts';
import { submittedBlobs } from '../../../src/core/cell/spec/files/files.ts';
import {
  isRunFinal,
  type ModuleRecord,
  type RunRecord,
} from '../../../src/core/cell/state/state.ts';
import type { FilesRef } from '../../../src/core/cell/spec/types.ts';
import type { CellId, Cid, NodeId } from '../../../src/core/lib/ids.ts';
import { isSkeinError } from '../../../src/errors.ts';
import { decodeTree } from '../../../src/protocol/blobs/tree-codec.ts';
import type { BlobDisk } from '../../ports/blob-store.ts';
import { isCorruptBlob } from '../../workload/files.ts';
import type { Applied, Checker, NodeView, Report } from '../checker.ts';
import { firstThatApplies } from '../exemptions.ts';
import { LiveCells } from '../live-cells.ts';
import { Receivers } from './receivers.ts';

type Needed = ReadonlyMap<Cid, readonly string[]>;
type ModuleFilter = (module: ModuleRecord) => boolean;

export class HousekeepingChecker implements Checker {
  readonly #report: Report;
  readonly #nodeOf: (id: NodeId) => NodeView | undefined;
  readonly #isConfirmedOff: (node: NodeView) => boolean;
  readonly #receivers: Receivers;
  readonly #cells = new LiveCells();
  /** Every node that has had a session. */
  readonly #nodes = new Set<NodeId>();
  /** The cells that each node has been in, as far as its disk shows. */
  readonly #joined = new Map<NodeId, Set<CellId>>();
  readonly #predecessors = new Map<CellId, Set<CellId>>();
  /** The cells that each cell has imported from. */
  readonly #imports = new Map<CellId, Set<CellId>>();
  /** The runs that each cell has finished, as `cell runId`. Retention may have removed them since. */
  readonly #finished = new Set<string>();
  /** For each node, the blobs needed when its last sweep started and the runs that needed them. */
  readonly #needed = new Map<NodeView, Needed>();
  sweeps = 0;
  /** Number of intact blobs that were deleted. */
  removed = 0;

  constructor(
    report: Report,
    nodeOf: (id: NodeId) => NodeView | undefined,
    isConfirmedOff: (node: NodeView) => boolean,
    receivers = new Receivers(),
  ) {
    this.#receivers = receivers;
    this.#isConfirmedOff = isConfirmedOff;
    this.#nodeOf = nodeOf;
    this.#report = report;
  }

  applied(applied: Applied): void {
    const { node, cell, command, events } = applied;
    for (const event of events)
      if (event.type === 'runFinal') this.#finished.add(`${cell} ${event.runId}`);
    this.#cells.applied(applied);
    this.#noteHistory(applied);
    this.#nodes.add(command?.type === 'sessionOpen' ? command.node : node.id);
  }

  dropping(node: NodeView): void {
    this.#cells.dropping(node);
  }

  /** The node now knows only the cells of the disk that it was given, if any. */
  diskReplaced(node: NodeView, source?: NodeView): void {
    this.#joined.set(node.id, new Set(source && this.#joined.get(source.id)));
  }

  sweeping(node: NodeView): void {
    this.sweeps += 1;
    this.#needed.set(node, this.#neededOn(node.blobs, this.#cells.list()));
  }

  removing(node: NodeView, cid: Cid): void {
    const { blobs } = node;
    const isDamaged = blobs.harmed.has(cid) || isCorruptBlob(blobs, cid);
    if (!isDamaged) this.removed += 1;
    if (pinnedOn(blobs).has(cid))
      return this.#report(
        'S32',
        `${node.name} deleted the pinned blob ${cid}`,
        isDamaged ? 'damaged-copy' : undefined,
      );
    const before = this.#needed.get(node)?.get(cid);
    if (before === undefined) return;
    const runsIn = (cells: readonly CellId[]): string[] =>
      (this.#neededOn(blobs, cells).get(cid) ?? []).filter((each) => before.includes(each));
    const runIn = (cells: readonly CellId[]): string | undefined => runsIn(cells)[0];
    const cells = this.#cells.list();
    const run = runIn(cells);
    if (run === undefined) return;
    const isNeededHere = runIn(cells.filter((cell) => cell === cellOf(node))) !== undefined;
    this.#report(
      'S32',
      `${node.name} deleted the blob ${cid}, which run ${run} needs`,
      firstThatApplies({
        'damaged-copy': isDamaged,
        'several-cells': !isNeededHere && this.#hasOtherCopy(node, cid),
        'cut-off':
          runsIn(cells).every((each) => hasMissed(node, each)) && this.#hasOtherCopy(node, cid),
        'unrelated-cell': !cells.some((cell) =>
          runsIn([cell]).some((each) => this.#sharesHistory(node, cell, each)),
        ),
        'confirmed-off': runIn(this.#cellsNotGivenUp(node)) === undefined,
        'finished-run':
          !isNeededHere && runsIn(cells).every((each) => this.#hasFinishedFor(node, each)),
        'finished-module':
          !isNeededHere &&
          !this.#neededOn(blobs, cells, Infinity, (one) => this.#hasSucceededFor(node, one)).has(
            cid,
          ),
      }),
    );
  }

  /** Whether a module of any cell has succeeded in the node's own cell. */
  #hasSucceededFor(node: NodeView, module: ModuleRecord): boolean {
    const state = this.#cells.states.get(cellOf(node) as CellId);
    const own = (state && findRun(state, module.run.runId))?.modules ?? [];
    return own.some((one) => one.phase === 'succeeded' && moduleName(one) === moduleName(module));
  }

  /** Whether the run has finished in the node's own cell. */
  #hasFinishedFor(node: NodeView, runId: string): boolean {
    const state = this.#cells.states.get(cellOf(node) as CellId);
    const run = state && findRun(state, runId);
    if (run === undefined) return this.#finished.has(`${cellOf(node)} ${runId}`);
    return isRunFinal(run.phase);
  }

  /**
   * Whether the node has been in the cell, or in one that has a predecessor or an import in common.
   * A cell that has only imported from the node's has told it nothing, so the node cannot know the
   * runs that such a cell or its predecessors have accepted.
   */
  #sharesHistory(node: NodeView, cell: CellId, runId: string): boolean {
    const own = [cellOf(node) as CellId, ...(this.#joined.get(node.id) ?? [])];
    const known = reachable(own, this.#predecessors, this.#imports);
    const isOwnRun = [...reachable([cell], this.#predecessors)].some((id) => runId.endsWith(id));
    const theirs = isOwnRun
      ? reachable([cell], this.#predecessors)
      : reachable([cell], this.#predecessors, this.#imports);
    return [...theirs].some((id) => known.has(id));
  }

  #noteHistory({ node, cell, command, first }: Applied): void {
    // When another node replays a session's start, the disk that had the session may be gone.
    const joiner = command?.type === 'sessionOpen' && first ? command.node : node.id;
    this.#joined.set(joiner, (this.#joined.get(joiner) ?? new Set<CellId>()).add(cell));
    if (!first) return;
    const former = node.replica?.state.lineage.former.map(({ id }) => id);
    if (!this.#predecessors.has(cell)) this.#predecessors.set(cell, new Set(former));
    if (command?.type === 'adopt')
      this.#imports.set(cell, (this.#imports.get(cell) ?? new Set<CellId>()).add(command.cell));
  }

  /** An operator gives up another cell by confirming that all its members are off. */
  #cellsNotGivenUp(node: NodeView): CellId[] {
    return this.#cells.list(
      (member, cell) => cell === cellOf(node) || !this.#isConfirmedOff(member),
    );
  }

  #hasOtherCopy(node: NodeView, cid: Cid): boolean {
    const others = [...this.#nodes]
      .filter((id) => id !== node.id)
      .flatMap((id) => this.#nodeOf(id) ?? []);
    return others.some(({ blobs }) => blobs.whole.has(cid) && !isCorruptBlob(blobs, cid));
  }

  /**
   * L11: reports blobs that should have been deleted.
   * @param since Wall time in ms. A blob may remain if it was used after this time, or if its run
   * ended after this time.
   */
  demandSwept({ name, blobs }: NodeView, since: number): void {
    const young = this.#neededOn(blobs, this.#cells.states.keys(), since);
    const pinned = pinnedOn(blobs);
    const retained = new Set([...this.#retainedLogs(), ...this.#filesOfFailedJobs()]);
    for (const [cid, { usedAt }] of blobs.whole) {
      if (usedAt < since && !pinned.has(cid) && !young.has(cid) && !retained.has(cid))
        this.#report('L11', `${name} still stores the blob ${cid}, which expired long ago`);
    }
  }

  /** Yields the code and inputs of failed jobs, which stay so that the jobs can be repaired (S280). */
  *#filesOfFailedJobs(): Generator<Cid> {
    for (const { failedJobs } of this.#cells.states.values())
      for (const { spec } of failedJobs.values())
        for (const { cid } of submittedBlobs(spec)) yield cid;
  }

  /** Returns the logs of each trigger's last runs, which last as long as those runs (S131). */
  #retainedLogs(): ReadonlySet<Cid> {
    const logs = new Set<Cid>();
    for (const { finished } of this.#cells.states.values()) {
      const newestFirst = [...finished.values()]
        .filter(({ spec }) => spec.trigger !== undefined)
        .sort((a, b) => b.finishedAt - a.finishedAt);
      for (const runs of Map.groupBy(newestFirst, ({ spec }) => spec.trigger!.name).values())
        for (const run of runs.slice(0, KEEP_LAST_DEFAULT))
          for (const cid of logsOf(run)) logs.add(cid);
    }
    return logs;
  }

  /**
   * Returns the blobs that live runs need, each with the IDs of those runs.
   * @param since Runs that ended at or after this wall time also count as live.
   * @param isDone Selects the modules whose checkpoints do not count.
   */
  #neededOn(
    shelf: BlobDisk,
    cells: Iterable<CellId>,
    since = Infinity,
    isDone?: ModuleFilter,
  ): Needed {
    const needed = new Map<Cid, string[]>();
    const add = (cid: Cid, run: string): void =>
      void needed.set(cid, [...(needed.get(cid) ?? []), run]);
    for (const cell of cells) {
      const state = this.#cells.states.get(cell)!;
      for (const cid of state.tables.historySegments.rows.keys()) add(cid as Cid, 'history');
      for (const run of state.runs.values()) {
        // A finished run still needs its result packs.
        for (const cid of packsOf(run.modules).keys()) add(cid, run.runId);
        if (isRunFinal(run.phase) && run.finishedAt < since) continue;
        for (const { cid, kind } of refsOf(run, this.#receivers, isDone)) {
          add(cid, run.runId);
          for (const file of kind === 'tree' ? listedIn(shelf, cid) : [])
            if (!this.#receivers.canResend(file)) add(file, run.runId);
        }
      }
    }
    return needed;
  }
}

/** Returns the cells, and all that these links lead to from them. */
function reachable(
  from: readonly CellId[],
  ...links: readonly ReadonlyMap<CellId, ReadonlySet<CellId>>[]
): Set<CellId> {
  const cells = new Set(from);
  for (const one of cells)
    for (const link of links) for (const earlier of link.get(one) ?? []) cells.add(earlier);
  return cells;
}

function cellOf({ runtime, replica }: NodeView): CellId | '' {
  return runtime?.cell ?? replica?.cell ?? '';
}

/** Whether a node is cut off, and its cell has accepted this run without it. */
function hasMissed({ runtime }: NodeView, runId: string): boolean {
  const state = runtime?.cutOff?.known?.state;
  if (state === undefined || runId === 'history') return false;
  return findRun(state, runId) === undefined && findStoredJob(state, runId) === undefined;
}

/** Returns the pinned blobs, including the files of pinned trees. */
function pinnedOn(shelf: BlobDisk): ReadonlySet<Cid> {
  const pinned = new Set(shelf.pins);
  for (const cid of shelf.pins) for (const file of listedIn(shelf, cid)) pinned.add(file);
  return pinned;
}

/** Returns the files of a tree, or an empty list if the blob is not a tree. */
function listedIn(shelf: BlobDisk, cid: Cid): Cid[] {
  const list = isCorruptBlob(shelf, cid) ? undefined : shelf.whole.get(cid);
  if (list === undefined) return [];
  try {
    return decodeTree(list.bytes).map((file) => file.cid);
  } catch (error) {
    if (isSkeinError(error, 'BLOB_INVALID')) return [];
    throw error;
  }
}

function* refsOf(
  run: RunRecord,
  receivers: Receivers,
  isDone?: ModuleFilter,
): Generator<Pick<FilesRef, 'cid' | 'kind'>> {
  // Of files on a share, only the list is stored.
  for (const { cid, kind, share } of submittedBlobs(run.spec))
    yield { cid, kind: share === undefined ? kind : 'file' };
  for (const module of run.modules) {
    const { outcome, checkpoint } = module;
    for (const ref of Object.values(outcome?.files ?? {}))
      if (!run.streams || !receivers.hasResult(run, module, ref.cid)) yield ref;
    if (checkpoint !== null && isDone?.(module) !== true) yield checkpoint.files;
  }
  for (const cid of logsOf(run)) yield { cid, kind: 'file' };
}

function* logsOf({ modules }: RunRecord): Generator<Cid> {
  for (const { outcome, executions } of modules)
    for (const log of [outcome?.log, ...executions.map((execution) => execution.log)])
      for (const each of [log, ...(log?.services ?? []).map((service) => service.log)])
        for (const blob of [each, each?.index, each?.summary]) if (blob) yield blob.cid;
}
