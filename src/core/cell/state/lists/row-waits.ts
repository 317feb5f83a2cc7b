/**
 * Counts what the items of a stage wait for, if it has `earlyNeeds`. Such a stage expands as soon as
 * those dependencies have. The `waitingOn` of each item is then the number of its unfinished
 * `matchingItems`, so that the end of a row costs the same in a group of any size.
 */
import { earlyNeeds } from '../../spec/lists/independent-rows.ts';
import { childrenOf, specOf } from '../accessors.ts';
import { isFinal, type ModuleRecord, type Writable } from '../state.ts';
import { sameRows } from './matching-items.ts';

const NONE: readonly ModuleRecord[] = [];

/** Returns the stages whose items wait for single items of this module, or of this item's module. */
export function earlyDependents(module: ModuleRecord): readonly ModuleRecord[] {
  const { run, template } = module;
  if (specOf(module).independentRows === undefined) return NONE;
  return childrenOf(run, template).filter(({ index }) =>
    earlyNeeds(run.spec, index).includes(template),
  );
}

/** Returns the items that wait for this item. */
export function dependentRows(item: ModuleRecord): readonly ModuleRecord[] {
  const stages = earlyDependents(item);
  return stages.length === 0 ? NONE : stages.flatMap(({ index }) => sameRows(item, index));
}

/** Returns the unfinished items that this item waits for. */
export function awaitedRows(item: ModuleRecord): readonly ModuleRecord[] {
  const needs = earlyNeeds(item.run.spec, item.template);
  if (needs.length === 0) return NONE;
  return needs.flatMap((need) => sameRows(item, need)).filter(({ phase }) => !isFinal(phase));
}

/** Updates the counts after a module has expanded. In a merge, its dependants may have done so first. */
export function countAwaitedRows(stage: ModuleRecord): void {
  if (specOf(stage).independentRows === undefined) return;
  const { run } = stage;
  for (const { index } of [stage, ...earlyDependents(stage)]) {
    const { first = 0, count = 0 } = run.expansions.get(index) ?? {};
    for (const item of run.modules.slice(first, first + count))
      (item as Writable<ModuleRecord>).waitingOn = awaitedRows(item).length;
  }
}

/** Whether a stage has expanded, but all its items still wait for their rows or were skipped. */
export function awaitsFirstRow({ run, index }: ModuleRecord): boolean {
  const expansion = run.expansions.get(index);
  if (expansion === undefined || earlyNeeds(run.spec, index).length === 0) return false;
  const items = run.modules.slice(expansion.first, expansion.first + expansion.count);
  return items.every(({ phase }) => phase === 'waiting' || phase === 'skipped');
}
