/**
 * The facts that decide which of two cells is the merge target. They are static and totally
 * ordered, so the decision never flaps. See src/core/cell/merge/DESIGN.md.
 */
import type { CellId } from '../../lib/ids.ts';

export interface CellRank {
  readonly id: CellId;
  readonly createdAt: number;
  /** Whether the cell has ever accepted a run or a table row. */
  readonly established: boolean;
  /**
   * How many times the cell has continued without its former quorum.
   * @default 0
   */
  readonly generation?: number;
}

/**
 * Whether cell `b` should merge into cell `a`. The criteria, in order, are: having accepted a run
 * or a table row, the higher generation (so that returning nodes join the side that continued), the
 * earlier creation time, and the lower id. Returns false if both are the same cell.
 */
export function outranks(a: CellRank, b: CellRank): boolean {
  if (a.established !== b.established) return a.established;
  const by = (a.generation ?? 0) - (b.generation ?? 0);
  if (by !== 0) return by > 0;
  if (a.createdAt !== b.createdAt) return a.createdAt < b.createdAt;
  return a.id < b.id;
}
