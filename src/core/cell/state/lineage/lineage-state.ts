/** The state that records how a cell relates to other cells. `lineage.ts` reads and changes it. */
import type { CellId, LogIndex, NodeId, RunNumber } from '../../../lib/ids.ts';
import type { TermHistory } from './term-history.ts';

/**
 * A predecessor: a cell that this cell continued from after a takeover. Runs with numbers up to
 * `lastRun` were submitted under the predecessor's id.
 */
export interface FormerCell {
  readonly id: CellId;
  readonly last: LogIndex;
  /**
   * The last index known to be committed in the predecessor. All its members have the same entries
   * up to here.
   */
  readonly agreed: LogIndex;
  /** The last run number of the entries up to `last`. */
  readonly lastRun: RunNumber;
  /** The same for `agreed`. It may be too low. */
  readonly agreedRun: RunNumber;
  /** Set if the predecessor's leader may have other entries before `agreed`, at an unknown index. */
  readonly isContradicted?: true;
}

/** The origin of a run: the cell that it was submitted to, and its number there. */
export interface Origin {
  readonly cell: CellId;
  readonly number: RunNumber;
}

/**
 * A diverged cell: another cell that has copies of this cell's runs and may still run them
 * (`diverged-cells.ts`).
 */
export interface DivergedCell {
  readonly cell: CellId;
  /**
   * The diverged cell has copies of only the runs with numbers above this one. For a cell that is
   * being imported, this is the last number before its merge. 0 means that it may have any run.
   */
  readonly after: RunNumber;
  /** The log time at which this cell started tracking the diverged cell, in ms. */
  readonly since: number;
  /** The nodes that could lead the diverged cell and have not joined this one. */
  readonly absent: readonly NodeId[];
  /** The nodes confirmed to be off, each with the user or command that confirmed it. */
  readonly vouched: ReadonlyMap<NodeId, string>;
  /**
   * Whether the diverged cell may be running exclusive modules, which are effectful or hold limits.
   */
  readonly exclusive: boolean;
  /**
   * Whether this cell leaves the runs that both cells have to the diverged cell. If so, this cell
   * claims none of their modules.
   */
  readonly yields: boolean;
  /**
   * Whether the diverged cell has closed. It grants no more claims, but its executions may run a
   * little longer.
   */
  readonly over: boolean;
  /** Narrows the runs above `after` to those that a merge brought. A stored record may lack it. */
  readonly imports?: Imports | undefined;
  /**
   * Set once a merge into this cell has begun, because the diverged cell may then have work that is
   * newer than `since` too, as far as `imports` allows. A merge header omits it.
   */
  readonly sharesNewWork?: true;
}

/** The imported work that a diverged cell may have too. */
export interface Imports {
  /** The merge sources that count: the diverged cell itself, and those that were waiting for it. */
  readonly sources: Set<CellId>;
  /** The live runs that these sources have sent. */
  readonly runs: Set<RunNumber>;
  /** The IDs of the triggers that they have added to this cell, and may still fire themselves. */
  readonly triggers: Set<string>;
}

/** The number that is added to the log index to get a run number, from the end of an entry on. */
export interface ShiftMark {
  readonly index: LogIndex;
  readonly shift: number;
}

export interface Lineage {
  /**
   * How many times the cell has continued without its former quorum. The cell with the higher
   * generation is the merge target.
   */
  generation: number;
  /**
   * Added to the log index when computing fences, to keep them above those of all predecessors and
   * merged cells.
   */
  fenceShift: number;
  /**
   * Added to the log index when computing event sequence numbers, so that a client that followed a
   * run in another cell can resume here from its last sequence number.
   */
  eventShift: number;
  /** The last mark has the current shift. See src/core/cell/batches/DESIGN.md. */
  readonly shifts: ShiftMark[];
  /** The predecessors of this cell, oldest first. */
  readonly former: FormerCell[];
  /**
   * The origins of runs that were imported, or that may have another id in another cell. The first
   * origin determines the run's id, and the others are aliases.
   */
  readonly origins: Map<RunNumber, readonly Origin[]>;
  /**
   * Derived: maps each origin, in the form that `keyOf` returns, to its run number in this cell.
   */
  readonly byOrigin: Map<string, RunNumber>;
  readonly divergedCells: Map<CellId, DivergedCell>;
  /** The cell that this one is merging into, or ''. No new work starts during the merge. */
  mergingInto: CellId | '';
  /**
   * The node that had the only vote before a takeover, or ''. It gets the vote back whenever it is
   * the standby of a single voter.
   */
  earlierLeader: NodeId | '';
  readonly terms: TermHistory;
  /**
   * The terms that merge sources have sent before their stored jobs. They reveal a fork like `terms`,
   * but do not certify that the merge has finished.
   */
  readonly provisionalTerms: TermHistory;
  /** For a closed cell, the last entry that the merge target has imported; else 0. */
  importedUpTo: LogIndex;
}

export function emptyLineage(): Lineage {
  return {
    generation: 0,
    fenceShift: 0,
    eventShift: 0,
    shifts: [],
    former: [],
    origins: new Map(),
    byOrigin: new Map(),
    divergedCells: new Map(),
    mergingInto: '',
    earlierLeader: '',
    terms: [],
    provisionalTerms: [],
    importedUpTo: 0,
  };
}
