/**
 * Checks when nodes discard logs. A node whose cell was merged keeps its log until its disk holds
 * the import, or until it has been a worker without a log for a minute by its own clock.
 *
 * @invariant S37 A log with accepted runs is deleted only if another disk has all that were not
 *   removed. After a merge, a node keeps its log until its disk holds the import.
 */
import { findRun, findStoredJob } from '../../../src/core/cell/state/accessors.ts';
import { Hasher } from '../../../src/core/lib/hash.ts';
import type { CellId, LogIndex, RunId, Term } from '../../../src/core/lib/ids.ts';
import { PREVIOUS_LOG_KEPT_MS } from '../../../src/runtime/cluster/log-transition.ts';
import type { Applied, Checker, NodeView, Report } from '../checker.ts';
import type { Conditions } from '../clocks.ts';

export class LogRetentionChecker implements Checker {
  readonly #report: Report;
  /**
   * Log position of the newest accepted Submit in each cell. A log that contains this entry also
   * contains all earlier Submits.
   */
  readonly #newest = new Map<CellId, { readonly index: LogIndex; readonly term: Term }>();
  /** The accepted runs of each cell that have not been deleted. */
  readonly #runs = new Map<CellId, Set<RunId>>();
  /** Closed or closing cells whose runs had all been imported by another cell. */
  readonly #taken = new Set<CellId>();
  /**
   * The cell whose log is on each node's disk, remembered even if the files no longer identify the
   * cell.
   */
  readonly #cells = new Map<NodeView, CellId>();
  /** The log position of the latest import entry, by merge target and then by merge source. */
  readonly #imports = new Map<
    CellId,
    Map<CellId, { readonly index: LogIndex; readonly term: Term }>
  >();
  /**
   * Running nodes that have applied the Close of a cell with runs, but have not yet set that cell's
   * log aside as their previous log.
   */
  readonly #merged = new Set<NodeView>();
  /**
   * For each node, the cell whose log it has set aside during a merge, and the time at which it did
   * so.
   */
  readonly #previous = new Map<NodeView, { readonly cell: CellId | ''; readonly since: number }>();
  /** Cells whose log at least one node has continued under a new cell ID. */
  readonly #continued = new Set<CellId>();
  /** The predecessors of each cell: the earlier cells whose log it continues. */
  readonly #ancestors = new Map<CellId | '', readonly CellId[]>();
  /** The stored jobs that some cell has removed without making their runs. */
  readonly #dropped = new Set<RunId>();
  readonly #chunks = new Set<string>();
  readonly #conditions: Conditions;
  readonly #isRemoved: (runId: RunId) => boolean;

  constructor(
    report: Report,
    conditions: Conditions,
    isRemoved: (runId: RunId) => boolean = () => false,
  ) {
    this.#isRemoved = isRemoved;
    this.#report = report;
    this.#conditions = conditions;
  }

  applied({ node, cell, entry: { index, term }, command, events, first }: Applied): void {
    const before = this.#cells.get(node) ?? cell;
    if (before !== cell) this.#continued.add(before);
    this.#cells.set(node, cell);
    if (before !== cell && node.replica?.cell === cell)
      this.#ancestors.set(
        cell,
        node.replica.state.lineage.former.map(({ id }) => id),
      );
    if (node.replica?.state.established === true && events.some(({ type }) => type === 'closed'))
      this.#merged.add(node);
    if (!first) return;
    if (command?.type === 'adopt' && this.#isNewChunk(cell, command.bytes)) {
      const imports = this.#imports.get(cell) ?? new Map();
      this.#imports.set(cell, imports.set(command.cell, { index, term }));
    }
    // A cell accepts no runs after `move`. Record the import now, because the importing node may be
    // down by the time of `close`.
    if (command?.type === 'adopt' && this.#hasTaken(node, command.cell))
      this.#taken.add(command.cell);
    const isMoving = command?.type === 'close' || command?.type === 'move';
    if (isMoving && this.#isTaken(cell)) this.#taken.add(cell);
    const hasNewRun = events.some(({ type }) => type === 'runSubmitted' || type === 'jobStored');
    if (hasNewRun) this.#taken.delete(cell);
    const runs = this.#runs.get(cell) ?? new Set();
    this.#runs.set(cell, runs);
    for (const event of events) {
      if (event.type === 'runSubmitted' || event.type === 'jobStored') runs.add(event.runId);
      if (event.type === 'runRetired') runs.delete(event.runId);
      if (event.type === 'jobDropped') this.#dropped.add(event.runId);
    }
    if (hasNewRun) this.#newest.set(cell, { index, term });
  }

  /**
   * Whether this merge chunk is new. A chunk that enters the log twice imports nothing the second
   * time.
   */
  #isNewChunk(cell: CellId, bytes: Uint8Array): boolean {
    const before = this.#chunks.size;
    return this.#chunks.add(new Hasher().text(cell).bytes(bytes).hex()).size > before;
  }

  /** Records that the node's disk is now a copy of the disk of `source`, or empty. */
  diskReplaced(node: NodeView, source: NodeView | undefined): void {
    this.#previous.delete(node);
    const cell = source && this.#cells.get(source);
    if (cell === undefined) this.#cells.delete(node);
    else this.#cells.set(node, cell);
  }

  /**
   * Whether the node's disk holds a log with accepted runs of this cell, even a damaged or cloned
   * one.
   */
  keeps(node: NodeView, cell: CellId): boolean {
    const cells = [this.#cells.get(node), this.#previous.get(node)?.cell];
    return cells.includes(cell) && this.#newest.has(cell);
  }

  /**
   * Stops expecting a crashed node to keep its log, because its disk may be damaged or replaced
   * before it restarts.
   */
  crashed(node: NodeView): void {
    this.#merged.delete(node);
  }

  /** Called when the node sets its log aside as the previous log. */
  settingAside(node: NodeView): void {
    this.#merged.delete(node);
    this.#previous.set(node, { cell: this.#cells.get(node) ?? '', since: this.#conditions.now() });
  }

  /** Called when the node deletes its previous log. */
  releasing(node: NodeView): void {
    const previous = this.#previous.get(node);
    this.#previous.delete(node);
    if (previous === undefined) return;
    const keptMs = this.#conditions.clocks.elapsedMsMax(
      node.id,
      previous.since,
      this.#conditions.now(),
    );
    const log = node.synced(previous.cell as CellId);
    const imported = this.#imports.get(log.cell as CellId)?.get(previous.cell as CellId);
    if (imported === undefined ? log.lastIndex === 0 : !log.holds(imported.index, imported.term))
      this.#report(
        'S37',
        `${node.name} deleted its previous log before the new log was on its disk`,
        keptMs >= PREVIOUS_LOG_KEPT_MS ? 'long-wait' : undefined,
      );
  }

  dropping(node: NodeView): void {
    if (this.#merged.delete(node) && !this.#previous.has(node))
      this.#report('S37', `${node.name} deleted its log before it had the merge target's log`);
    const cell = this.#cells.get(node);
    const newest = cell === undefined ? undefined : this.#newest.get(cell);
    if (cell === undefined || newest === undefined) return;
    const { index, term } = newest;
    const holds = (other: NodeView): boolean => {
      const log = other.synced(cell);
      // After a takeover, the new cell's log still contains the old cell's entries. This counts
      // even while the node is down.
      const isSameLog = log.cell === cell || this.#ancestors.get(log.cell)?.includes(cell) === true;
      return other !== node && isSameLog && log.holds(index, term);
    };
    // A joining node may delete the partial log that it was receiving if that cell's members have
    // moved on to successor cells.
    const isPartial = (this.#previous.get(node)?.cell ?? cell) !== cell;
    const isContinued = isPartial && this.#continued.has(cell);
    if (![...this.#cells.keys()].some(holds) && !this.#taken.has(cell) && !this.#isTaken(cell))
      this.#report(
        'S37',
        `${node.name} deleted its log, and no other disk has the run accepted at index ${index}`,
        isContinued ? 'partial-log' : undefined,
      );
    this.#cells.delete(node);
  }

  #isTaken(cell: CellId): boolean {
    return [...this.#cells.keys()].some((node) => this.#hasTaken(node, cell));
  }

  /** Whether the node is in a different cell that has imported all runs of `cell`. */
  #hasTaken({ replica }: NodeView, cell: CellId): boolean {
    if (replica === undefined || replica.cell === cell) return false;
    const { state } = replica;
    return [...(this.#runs.get(cell) ?? [])].every(
      (runId) =>
        (findRun(state, runId) ?? findStoredJob(state, runId)) !== undefined ||
        this.#dropped.has(runId) ||
        this.#isRemoved(runId),
    );
  }
}
