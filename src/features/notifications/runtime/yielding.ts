import type { CellState } from '../../../core/cell/state/state.ts';

/** Whether this cell is a minority that leaves the existing runs to the missing majority. */
export function yieldsToPredecessor({ lineage }: CellState): boolean {
  return lineage.former.some(({ id }) => {
    const predecessor = lineage.divergedCells.get(id);
    return predecessor?.yields === true && !predecessor.over;
  });
}
