/** Blocks claims that could conflict with executions in a diverged cell (`diverged-cells.ts`). */
import { mutant } from '../../../lib/mutants.ts';
import { specOf } from '../accessors.ts';
import { isExclusive } from '../../spec/policy.ts';
import type { CellState, ModuleRecord, RunRecord } from '../state.ts';
import type { DivergedCell } from './lineage-state.ts';
import { triggerIdOf } from '../trigger-runs.ts';

/**
 * The key of an extra permit that effectful modules hold if another cell also has their run. A spec
 * cannot use this key.
 */
export const REMOTE_KEY = '\0abroad';

/**
 * Whether a diverged cell may still be running exclusive modules. Runs that are being imported are
 * blocked separately, by `yieldProblem`.
 */
export function hasExclusiveDivergedCell({ lineage, hooks }: CellState): boolean {
  if (lineage.divergedCells.size === 0 || mutant(hooks, 'rivals-ignored')) return false;
  for (const { exclusive } of lineage.divergedCells.values()) if (exclusive) return true;
  return false;
}

/**
 * Returns a reason if this cell must not claim a run's modules because a diverged cell is
 * responsible for the run, and otherwise ''.
 */
export function yieldProblem(state: CellState, run: RunRecord): string {
  if (!run.shared) return '';
  for (const diverged of state.lineage.divergedCells.values())
    if (diverged.yields && mayHave(state, diverged, run) && !mutant(state.hooks, 'yield-ignored'))
      return `the run is left to cell ${diverged.cell.slice(0, 8)}`;
  return '';
}

function mayHave({ hooks }: CellState, { after, imports }: DivergedCell, run: RunRecord): boolean {
  if (run.number <= after) return false;
  return mayBeImported(imports, run) || mutant(hooks, 'merge-holds-schedules') === true;
}

/** Whether a merge may have brought a run or its trigger. Without a record, it may have. */
export function mayBeImported(imports: DivergedCell['imports'], run: RunRecord): boolean {
  if (imports === undefined) return true;
  return imports.runs.has(run.number) || imports.triggers.has(triggerIdOf(run));
}

/**
 * Whether a run may not start because a diverged cell could be running another run of its
 * concurrency group.
 */
export function waitsWithGroup(state: CellState, { group, startedAt }: RunRecord): boolean {
  return group !== null && startedAt === 0 && hasExclusiveDivergedCell(state);
}

/**
 * Whether a diverged cell may have reassigned a module to another node, so that a claim made before
 * the split must not start here.
 */
export function isLeftToOthers(state: CellState, module: ModuleRecord): boolean {
  const { run } = module;
  if (!run.shared) return false;
  return (
    yieldProblem(state, run) !== '' ||
    (isExclusive(specOf(module)) && hasExclusiveDivergedCell(state))
  );
}
