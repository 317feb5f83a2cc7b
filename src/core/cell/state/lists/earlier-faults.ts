/** Finds the failed rows that make a later stage incomplete, even if none of its own items has failed. */
import { specOf } from '../accessors.ts';
import { countingNeeds, isFault } from '../conditions.ts';
import { producersOf } from '../foreach.ts';
import type { ModuleRecord } from '../state.ts';

/**
 * Returns the items that have failed the run in the stages before this one, whether or not it has
 * their rows. It is empty for a module without independent rows. The run may have finished.
 */
export function faultsBeforeStage(stage: ModuleRecord): ModuleRecord[] {
  const { run, index, item } = stage;
  if (item !== -1 || specOf(stage).independentRows === undefined) return [];
  const { modules } = run.spec;
  const stages = new Set([index]);
  for (const at of stages)
    for (const need of countingNeeds(modules[at]!))
      if (modules[need]!.independentRows !== undefined) stages.add(need);
  stages.delete(index);
  return [...stages]
    .filter((at) => run.modules[at]!.phase !== 'succeeded')
    .sort((a, b) => a - b)
    .flatMap((at) => producersOf(run, at).filter(isFault));
}
