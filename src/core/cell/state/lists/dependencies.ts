/**
 * Follows the dependencies of a run at the finest level that it has. An independent row depends on
 * single items of the earlier stages, and anything else on whole modules. The run may have finished,
 * so these functions take its full spec. Positions are indexes into `run.modules`.
 */
import { independentNeeds } from '../../spec/lists/independent-rows.ts';
import { topologicalOrder } from '../../spec/needs.ts';
import type { RunSpec } from '../../spec/types.ts';
import { producersOf } from '../foreach.ts';
import type { ModuleRecord, RunRecord } from '../state.ts';
import { sameRows } from './matching-items.ts';

/** Whether other modules can depend on the items of a module one by one. */
export function hasSeparateRows(run: RunRecord, spec: RunSpec, at: number): boolean {
  return spec.modules[at]!.independentRows !== undefined && run.expansions.has(at);
}

/** Returns the position that stands for a module or an item in the results of these functions. */
export function unitOf({ run, template, index }: ModuleRecord, spec: RunSpec): number {
  return hasSeparateRows(run, spec, template) ? index : template;
}

/** Returns a function that lists the rows of some dependencies that an item of `at` has. */
function rowFinder(
  run: RunRecord,
  spec: RunSpec,
  at: number,
): { byRow: readonly number[]; rowsOf: (item: ModuleRecord) => ModuleRecord[] } {
  const byRow = independentNeeds(spec, at).filter((need) => run.expansions.has(need));
  const withSpec = byRow.length === 0 ? run : { ...run, spec };
  return {
    byRow,
    rowsOf: ({ item }) =>
      byRow.flatMap((need) => sameRows({ run: withSpec, template: at, item }, need)),
  };
}

/**
 * Returns a test of whether the module at `at`, or one of its items, directly depends on a marked
 * position. The module itself depends on all its dependencies as a whole.
 */
export function dependsOnAny(
  run: RunRecord,
  spec: RunSpec,
  at: number,
  isMarked: (position: number) => boolean,
): (module: ModuleRecord) => boolean {
  const marked = spec.modules[at]!.needs.filter(isMarked);
  const { byRow, rowsOf } = rowFinder(run, spec, at);
  if (byRow.length === 0 || marked.some((need) => !byRow.includes(need)))
    return () => marked.length > 0;
  return (module) =>
    module.item === -1 ? marked.length > 0 : rowsOf(module).some(({ index }) => isMarked(index));
}

/**
 * Maps each direct or indirect dependency of the chosen modules and items to the name of one that
 * depends on it. A stage is listed if any of its rows is, and so are those rows.
 */
export function dependenciesOfAll(
  run: RunRecord,
  spec: RunSpec,
  isChosen: (module: ModuleRecord) => boolean,
): Map<number, string> {
  const found = new Map<number, string>();
  for (const at of topologicalOrder(spec.modules).toReversed()) {
    const { name, needs } = spec.modules[at]!;
    const producers = producersOf(run, at);
    const dependent = isChosen(run.modules[at]!) || producers.some(isChosen) ? name : found.get(at);
    if (dependent === undefined) continue;
    const { byRow, rowsOf } = rowFinder(run, spec, at);
    const isByRow = byRow.length > 0 && run.expansions.has(at);
    for (const need of needs) {
      found.set(need, dependent);
      if (!hasSeparateRows(run, spec, need) || (isByRow && byRow.includes(need))) continue;
      for (const { index } of producersOf(run, need)) found.set(index, dependent);
    }
    for (const item of isByRow ? producers : []) {
      const ofItem = isChosen(item) ? name : found.get(item.index);
      if (ofItem !== undefined) for (const { index } of rowsOf(item)) found.set(index, ofItem);
    }
  }
  return found;
}
