/** What a cell has seen of the jobs of other cells. A job that it has seen and lacks is gone for good. */
import { trimOldest } from '../../../lib/collections/trim-oldest.ts';
import { type CellId, type RunNumber } from '../../../lib/ids.ts';
import type { Origin } from '../lineage/lineage-state.ts';
import type { CellState } from '../state.ts';
import { lastNumber } from '../lineage/run-numbers.ts';

/** The number of cells that are remembered. Each takeover and each merge adds one. */
const CELLS_SEEN_MAX = 1000;

export function hasSeen(state: CellState, { cell, number }: Origin): boolean {
  const upTo = cell === state.cellId ? lastNumber(state) : state.backlog.seen.get(cell);
  return number <= (upTo ?? 0);
}

/** Returns the highest number that this cell has seen of each cell, including itself. */
export function allSeen(state: CellState): Map<CellId, RunNumber> {
  return new Map(state.backlog.seen).set(state.cellId as CellId, lastNumber(state));
}

export function noteSeen({ backlog }: CellState, { cell, number }: Origin): void {
  const known = backlog.seen.get(cell) ?? 0;
  backlog.seen.delete(cell);
  backlog.seen.set(cell, Math.max(known, number));
  trimOldest(backlog.seen, CELLS_SEEN_MAX);
}

/** Returns the predecessors whose leaders may have other entries than this cell has of them. */
export function doubtedCells({ lineage }: CellState): CellId[] {
  return lineage.former.flatMap(({ id, isContradicted }) => (isContradicted ? id : []));
}
