/**
 * Decides whether a member takes over, which means that it continues from its own log in a new cell.
 * `CellFinder` applies the rule at each tick once the node has had no leader for `--quorum-timeout`
 * (15 s), unless it still runs exclusive modules under its worker lease. If the other nodes are alive
 * behind a partition, both sides work and merge later. DESIGN.md has the rule as a table.
 */
import type { Takeover } from '../init.ts';

export interface YieldFacts {
  /** The option `--takeover`. */
  readonly setting: Takeover;
  readonly isRoaming: boolean;
  /** Whether this node is the second of two, and has seen the first since it started. */
  readonly isSecondOfTwo: boolean;
}

export interface TakeoverFacts extends YieldFacts {
  /** Whether this node is a member, or its disk may hold the last copy of the cell's runs. */
  readonly hasUsefulLog: boolean;
  /** Whether a voter has left after a restore. Its runs can be merged only with a cell that works. */
  readonly hasLostVoter: boolean;
  /** Whether the cell has closed, because it has merged into another one. */
  readonly isClosed: boolean;
  /** Whether a fresh beacon names a leader of this cell. */
  readonly seesLeader: boolean;
  /** Whether the reachable voters are enough to elect a leader. */
  readonly canElect: boolean;
}

export type TakeoverOutcome =
  /** The node stays in its cell. */
  | 'wait'
  /**
   * The new cell accepts new runs, and leaves the existing ones to the other side. `CutOff`
   * postpones founding it until it is needed, as when a client writes.
   */
  | 'yield'
  /** The new cell is founded at once, and continues all runs. */
  | 'continue';

export function decideTakeover(facts: TakeoverFacts): TakeoverOutcome {
  if (facts.setting === 'never' && !facts.hasLostVoter) return 'wait';
  if (!facts.hasUsefulLog || facts.isClosed) return 'wait';
  if (facts.seesLeader || facts.canElect) return 'wait';
  return mustYield(facts) ? 'yield' : 'continue';
}

/**
 * Whether a new cell must leave the existing runs to the other side, which may be a majority. A
 * roaming node is usually the one that has left, so it always yields.
 */
export function mustYield({ setting, isRoaming, isSecondOfTwo }: YieldFacts): boolean {
  return isRoaming || (setting !== 'always' && !isSecondOfTwo);
}
