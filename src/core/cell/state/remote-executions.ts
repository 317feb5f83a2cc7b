/** What another cell may execute, which has the same runs (`diverged-cells.ts`): it keeps some of it from being claimed here. */
import { mutant } from '../../lib/mutants.ts';
import { specOf } from './accessors.ts';
import { isExclusive } from '../spec/policy.ts';
import type { CellState, ModuleRecord, RunRecord } from './state.ts';

/** The key that each effectful module of a shared run holds, besides those that it names. No specification can name it. */
export const ABROAD_KEY = '\0abroad';

/** May somebody else still execute what only one may? What is being taken in waits by itself (`yieldProblem`). */
export function hasRivals({ kin, hooks }: CellState): boolean {
  if (kin.rivals.size === 0 || mutant(hooks, 'rivals-ignored')) return false;
  for (const { exclusive } of kin.rivals.values()) if (exclusive) return true;
  return false;
}

/** Why nothing of a run is claimed here for now, or ''. */
export function yieldProblem(state: CellState, run: RunRecord): string {
  if (!run.shared) return '';
  for (const { yields, cell, after } of state.kin.rivals.values())
    if (yields && run.number > after && !mutant(state.hooks, 'yield-ignored'))
      return `cell ${cell.slice(0, 8)} has it`;
  return '';
}

/** Whether another cell may have a run under way of the group in which this one would begin. */
export function waitsWithGroup(state: CellState, { group, startedAt }: RunRecord): boolean {
  return group !== null && startedAt === 0 && hasRivals(state);
}

/** Whether a claim from before, which was not begun here, may have been given to another node since. */
export function isLeftToOthers(state: CellState, module: ModuleRecord): boolean {
  const { run } = module;
  if (!run.shared) return false;
  return yieldProblem(state, run) !== '' || (isExclusive(specOf(module)) && hasRivals(state));
}
