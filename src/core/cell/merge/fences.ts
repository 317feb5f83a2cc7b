/**
 * Keeps the fences of diverged cells from colliding, although the cells cannot communicate. See
 * src/core/cell/merge/DESIGN.md.
 */
import { CLAIMS_PER_BATCH_MAX } from '../../lib/ids.ts';
import { mutant } from '../../lib/mutants.ts';
import type { CellState, RunRecord } from '../state/state.ts';

/**
 * How far a takeover advances the fences, in log entries. The old cell can append this many entries
 * before its fences collide with those of the new cell.
 */
const FENCE_GAP = 2 ** 28;

/** Moves the fences of a cell created by a takeover far ahead of the old cell's fences. */
export function leapFences(state: CellState): void {
  state.lineage.fenceShift += FENCE_GAP + spreadOf(state);
}

/**
 * Ensures that future claims get higher fences than any claim that an imported run had in its
 * source cell.
 */
export function raiseFences(state: CellState, { modules }: RunRecord): void {
  const { lineage, appliedIndex, hooks } = state;
  if (mutant(hooks, 'fences-not-raised')) return;
  let highest = 0;
  for (const { fence, hedge } of modules) highest = Math.max(highest, fence, hedge?.fence ?? 0);
  // If the merge is aborted, the source cell continues from its highest fence, so leave a gap.
  const beyond = 1 + spreadOf(state);
  const shift = Math.floor(highest / CLAIMS_PER_BATCH_MAX) + beyond - appliedIndex;
  lineage.fenceShift = Math.max(lineage.fenceShift, shift);
}

/** Whether no takeover lies between two fences. */
export function areOfOneCell(earlier: number, later: number): boolean {
  return later - earlier < (FENCE_GAP / 2) * CLAIMS_PER_BATCH_MAX;
}

/** Returns a pseudo-random offset below 2^24 log entries, derived from the cell id. */
function spreadOf({ cellId, hooks }: CellState): number {
  return mutant(hooks, 'fences-not-spread') ? 0 : Number.parseInt(cellId.slice(0, 6), 16);
}
