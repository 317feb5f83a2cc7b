/** Finds the results that effectful modules have used, and warns if a merge discards one. */
import { mutant } from '../../lib/mutants.ts';
import { sentence } from '../spec/sentences.ts';
import type { RunSpec } from '../spec/types.ts';
import { moduleName } from '../state/accessors.ts';
import { producersOf } from '../state/foreach.ts';
import { clip, setNote } from '../state/mutate.ts';
import { hasNoteCode } from '../state/notes/note-codes.ts';
import { NAME_SHOWN_MAX, withWarning } from '../state/notes/note-warnings.ts';
import type { CellState, ModuleRecord, RunRecord } from '../state/state.ts';
import { counterpart, lastFence, sameItemResult, sameResults } from './pairs.ts';
import { dependenciesOfAll, hasSeparateRows } from '../state/lists/dependencies.ts';

export type EffectFilter = (effect: ModuleRecord) => boolean;

/** Maps the position of each module or row that a started effect depends on to that effect's name. */
export function usedResults(
  run: RunRecord,
  spec: RunSpec,
  counts: EffectFilter = () => true,
): Map<number, string> {
  const used = dependenciesOfAll(run, spec, (module) => {
    const { effectful, publishes } = spec.modules[module.template]!;
    return (effectful || publishes !== undefined) && lastFence(module) !== 0 && counts(module);
  });
  // The rows that were used stand for their stage.
  for (const at of run.expansions.keys()) if (hasSeparateRows(run, spec, at)) used.delete(at);
  return used;
}

/** Whether an effect of `run` has used a result that differs in `other`. */
export function hasUsedOwnResult(
  run: RunRecord,
  other: RunRecord,
  spec: RunSpec,
  counts?: EffectFilter,
): boolean {
  const used = [...usedResults(run, spec, counts).keys()];
  return used.some((at) => resultsDiffer(run.modules[at]!, other));
}

/** Values that are packed or dropped cannot be compared. */
function resultsDiffer(module: ModuleRecord, other: RunRecord): boolean {
  const theirs = counterpart(module, other);
  const hasResult = ({ run, index, phase }: ModuleRecord): boolean =>
    phase === 'succeeded' &&
    producersOf(run, index).every(({ outcome }) => outcome?.valuesCut !== true);
  if (theirs === undefined || !hasResult(module) || !hasResult(theirs)) return false;
  return module.item === -1
    ? !sameResults(module.run, other, module.index)
    : !sameItemResult(module, theirs);
}

/**
 * Adds a warning to the module that gave two results. The effect's own note is replaced when it ends.
 * @param theirs The same module or row in the record that the merge discards.
 * @param used The `usedResults` of that record.
 */
export function warnOfUsedResult(
  state: CellState,
  module: ModuleRecord,
  theirs: ModuleRecord,
  used: ReadonlyMap<number, string>,
): void {
  if (module.phase !== 'succeeded' || hasNoteCode(module, 'usedResultDiscarded')) return;
  if (mutant(state.hooks, 'used-result-unreported')) return;
  const effect = used.get(theirs.index);
  if (effect !== undefined && resultsDiffer(module, theirs.run)) {
    const warning = sentence('usedResultDiscarded', {
      module: clip(effect, NAME_SHOWN_MAX),
      input: clip(moduleName(module), NAME_SHOWN_MAX),
    });
    setNote(state, module, withWarning(module, warning, 'usedResultDiscarded'));
  } else if (hasNoteCode(theirs, 'usedResultDiscarded')) setNote(state, module, theirs);
}
