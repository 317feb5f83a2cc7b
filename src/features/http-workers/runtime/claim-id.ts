/**
 * The handle by which a worker names a claim. It holds nothing that is local to a cell: a merge
 * changes the numbers of runs, and the positions of `foreach` items.
 */
import { findRun } from '../../../core/cell/state/accessors.ts';
import type { CellState, ModuleRecord } from '../../../core/cell/state/state.ts';
import type { Fence } from '../../../core/lib/ids.ts';

const CLAIM_ID = /^([a-z0-9]{1,40}-[a-z0-9-]{1,80})_(\d{1,7})_(\d{1,7})_([1-9]\d{0,15})$/;

export function claimIdOf({ run, template, item }: ModuleRecord, fence: Fence): string {
  return `${run.runId}_${template}_${item + 1}_${fence}`;
}

export function isClaimId(text: string): boolean {
  return CLAIM_ID.test(text);
}

/** Returns the module and the fence that an ID names, or undefined if the cell has no such module. */
export function resolveClaimId(
  state: CellState,
  id: string,
): { readonly module: ModuleRecord; readonly fence: Fence } | undefined {
  const [, runId, template, place, fence] = CLAIM_ID.exec(id) ?? [];
  const run = runId === undefined ? undefined : findRun(state, runId);
  if (run === undefined) return undefined;
  const item = Number(place) - 1;
  const first = run.expansions.get(Number(template))?.first ?? NaN;
  const module = run.modules[item === -1 ? Number(template) : first + item];
  const isNamed = module?.template === Number(template) && module.item === item;
  return isNamed ? { module, fence: Number(fence) } : undefined;
}
