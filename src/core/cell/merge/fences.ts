/** Cells that have the same runs keep their fences apart, though they cannot ask each other (PROTOCOL §7). */
import { CLAIMS_PER_BATCH_MAX } from '../../lib/ids.ts';
import { mutant } from '../../lib/mutants.ts';
import type { CellState, RunRecord } from '../state/state.ts';

/** Entries that the old history may still get before its fences mean two things. */
const FENCE_GAP = 2 ** 28;
const SPREAD_LEVEL = 4;

/** Of a cell that has just got its new name. */
export function leapFences(state: CellState): void {
  state.kin.fenceShift += FENCE_GAP + spreadOf(state);
}

/** What is claimed here from now on has higher fences than all that was claimed of this run there. */
export function raiseFences(state: CellState, { modules }: RunRecord): void {
  const { kin, appliedIndex, hooks, level } = state;
  if (mutant(hooks, 'fences-not-raised')) return;
  let highest = 0;
  for (const { fence, hedge } of modules) highest = Math.max(highest, fence, hedge?.fence ?? 0);
  // That cell goes on from there when the merge is broken off.
  const beyond = 1 + (level >= SPREAD_LEVEL ? spreadOf(state) : 0);
  const shift = Math.floor(highest / CLAIMS_PER_BATCH_MAX) + beyond - appliedIndex;
  kin.fenceShift = Math.max(kin.fenceShift, shift);
}

/** Entries, fewer than 2^24, drawn with the id of the cell. */
function spreadOf({ cellId, hooks }: CellState): number {
  return mutant(hooks, 'fences-not-spread') ? 0 : Number.parseInt(cellId.slice(0, 6), 16);
}
