/**
 * Tracks which committed entries have certainly reached each cell: its own, those of its
 * predecessor up to the takeover, and those of every cell that has finished merging into it. A cell
 * may know more, for example after an interrupted merge, but nothing is promised about that.
 */
import type { CellState, RunRecord } from '../../../src/core/cell/state/state.ts';
import type { CellId, LogIndex } from '../../../src/core/lib/ids.ts';
import type { Applied, Checker } from '../checker.ts';

/** The position of a committed entry. */
export interface Position {
  readonly cell: CellId;
  readonly index: LogIndex;
}

/** The last known index of each cell's log. */
type Horizon = ReadonlyMap<CellId, LogIndex>;

export function positionOf({ cell, entry }: Applied): Position {
  return { cell, index: entry.index };
}

export class Knowledge implements Checker {
  /** What each cell has known of the others since which of its own entries, oldest first. */
  readonly #horizons = new Map<CellId, { since: LogIndex; horizon: Horizon }[]>();
  /** The `close` entries of merge sources, until their target applies its next entry. */
  readonly #closes = new Map<CellId, Position[]>();
  readonly #predecessors = new Map<CellId, CellId>();
  /** The runs that the latest entry has changed, or all runs if its cell has just learned more. */
  affected: readonly RunRecord[] = [];

  applied(applied: Applied): void {
    const { node, cell, entry, command, reply, first } = applied;
    const state = node.replica?.state;
    if (!first || state === undefined) return;
    if (!this.#horizons.has(cell)) this.#founded(cell, state);
    const closes = this.#closes.get(cell) ?? [];
    this.#closes.delete(cell);
    for (const close of closes) this.#learn(cell, entry.index, close);
    this.affected = closes.length > 0 ? [...state.runs.values()] : changedRuns(state, applied);
    if (command?.type !== 'close' || reply?.type !== 'ok' || state.closedFor === '') return;
    const target = state.closedFor;
    this.#closes.set(target, [...(this.#closes.get(target) ?? []), positionOf(applied)]);
  }

  /** Whether an entry that is already committed has certainly reached a cell. */
  knows(cell: CellId, entry: Position): boolean {
    if (cell === entry.cell) return true;
    return entry.index <= (this.#horizons.get(cell)?.at(-1)?.horizon.get(entry.cell) ?? 0);
  }

  /** Returns the cells whose log this one continues, newest first. */
  predecessorsOf(cell: CellId): CellId[] {
    const before = this.#predecessors.get(cell);
    return before === undefined ? [] : [before, ...this.predecessorsOf(before)];
  }

  #founded(cell: CellId, { lineage }: CellState): void {
    this.#horizons.set(cell, []);
    let successor = cell;
    // A predecessor may have been replaced before it committed anything.
    for (const { id, agreed } of lineage.former.toReversed()) {
      this.#predecessors.set(successor, id);
      this.#learn(cell, 0, { cell: id, index: agreed });
      successor = id;
    }
  }

  #learn(cell: CellId, since: LogIndex, from: Position): void {
    const own = this.#horizons.get(cell)!;
    const theirs = this.#horizons.get(from.cell)?.findLast((one) => one.since <= from.index);
    const horizon = new Map(own.at(-1)?.horizon);
    for (const [other, index] of new Map(theirs?.horizon).set(from.cell, from.index))
      horizon.set(other, Math.max(index, horizon.get(other) ?? 0));
    own.push({ since, horizon });
  }
}

function changedRuns({ runs }: CellState, { events, inherited }: Applied): RunRecord[] {
  const changed = new Set(inherited);
  for (const event of events) {
    const run = 'run' in event ? runs.get(event.run) : undefined;
    if (run !== undefined) changed.add(run);
  }
  return [...changed];
}
