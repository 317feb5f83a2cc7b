/** The state that records how a cell relates to other cells. `lineage.ts` reads and changes it. */
import type { CellId, LogIndex, NodeId, RunNumber } from '../../lib/ids.ts';

/** A name that this history had: its runs up to `last` were submitted under it. */
export interface FormerCell {
  readonly id: CellId;
  readonly last: LogIndex;
  /** Up to here it was committed, as far as was known: who was in that cell has the same. */
  readonly agreed: LogIndex;
}

/** Where a run was submitted, and what its number was there. */
export interface Home {
  readonly cell: CellId;
  readonly number: RunNumber;
}

/** Another history that has runs of this one, and may go on with them (`diverged-cells.ts`). */
export interface Rival {
  readonly cell: CellId;
  /** Of a cell that is being taken in, the entry that announced it: it has the runs that came after. 0: it may have all. */
  readonly after: LogIndex;
  /** Time of the cell, ms. */
  readonly since: number;
  /** Nodes that could lead it and have not come over. */
  readonly absent: readonly NodeId[];
  /** Whose absence is the word of a person, or of a command: what was said, by node. */
  readonly vouched: ReadonlyMap<NodeId, string>;
  /** It may execute what only one may: limits, and effectful modules. */
  readonly exclusive: boolean;
  /** Nothing of what both have is claimed here while it lives. */
  readonly yields: boolean;
  /** It gives nothing away any more; what it gave may still be executed for a moment. */
  readonly over: boolean;
}

export interface Kin {
  /** How often somebody went on without those who had the vote. The higher one is senior. */
  generation: number;
  /** Added to the index of an entry in the fences that it gives: they stay above those of all cells before and beside it. */
  fenceShift: number;
  /**
   * Added to the index of an entry in the sequences of its events: whoever has followed a run in another cell goes on here with
   * the last sequence that it was told there.
   */
  eventShift: number;
  /** The oldest first. */
  readonly former: FormerCell[];
  /** Of runs that came from other cells, or may be called otherwise there. The first is the id, the others lead here, too. */
  readonly homes: Map<RunNumber, readonly Home[]>;
  /** Derived: the runs by all their homes (`keyOf`). */
  readonly byHome: Map<string, RunNumber>;
  readonly rivals: Map<CellId, Rival>;
  /** The senior cell that takes this one in; nothing new is begun meanwhile. '' for none. */
  movingTo: CellId | '';
}

export function noKin(): Kin {
  return {
    generation: 0,
    fenceShift: 0,
    eventShift: 0,
    former: [],
    homes: new Map(),
    byHome: new Map(),
    rivals: new Map(),
    movingTo: '',
  };
}
