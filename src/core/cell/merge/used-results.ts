/** Finds the results that effectful modules have used, and warns if a merge discards one. */
import { mutant } from '../../lib/mutants.ts';
import { topologicalOrder } from '../spec/needs.ts';
import { sentence } from '../spec/sentences.ts';
import type { RunSpec } from '../spec/types.ts';
import { specOf } from '../state/accessors.ts';
import { producersOf } from '../state/foreach.ts';
import { clip, setNote } from '../state/mutate.ts';
import { hasNoteCode } from '../state/notes/note-codes.ts';
import { NAME_SHOWN_MAX, withWarning } from '../state/notes/note-warnings.ts';
import type { CellState, ModuleRecord, RunRecord } from '../state/state.ts';
import { lastFence, sameResults } from './pairs.ts';

/** Maps the position of each direct or indirect dependency of a started effect to that effect's name. */
export function usedResults(run: RunRecord, { modules }: RunSpec): Map<number, string> {
  const used = new Map<number, string>();
  for (const at of topologicalOrder(modules).toReversed()) {
    const { name, needs, effectful, publishes } = modules[at]!;
    const isEffect = effectful || publishes !== undefined;
    const hasActed = isEffect && producersOf(run, at).some((one) => lastFence(one) !== 0);
    const effect = hasActed ? name : used.get(at);
    if (effect !== undefined) for (const need of needs) used.set(need, effect);
  }
  return used;
}

/** Whether an effect of `run` has used a result that differs in `other`. */
export function hasUsedOwnResult(run: RunRecord, other: RunRecord, spec: RunSpec): boolean {
  return [...usedResults(run, spec).keys()].some((at) => resultsDiffer(run, other, at));
}

/** Values that an older level has dropped cannot be compared. */
function resultsDiffer(run: RunRecord, other: RunRecord, at: number): boolean {
  const hasResult = (one: RunRecord): boolean =>
    one.modules[at]!.phase === 'succeeded' &&
    producersOf(one, at).every(({ outcome }) => outcome?.valuesCut !== true);
  return hasResult(run) && hasResult(other) && !sameResults(run, other, at);
}

/**
 * Adds a warning to the module that gave two results. The effect's own note is replaced when it ends.
 * @param other The record of the run that the merge discards.
 * @param effect The name of an effect that has used the module's result in that record.
 */
export function warnOfUsedResult(
  state: CellState,
  module: ModuleRecord,
  other: RunRecord,
  effect: string | undefined,
): void {
  if (module.phase !== 'succeeded' || hasNoteCode(module, 'usedResultDiscarded')) return;
  if (mutant(state.hooks, 'used-result-unreported')) return;
  const theirs = other.modules[module.index]!;
  if (effect !== undefined && resultsDiffer(module.run, other, module.index)) {
    const warning = sentence('usedResultDiscarded', {
      module: clip(effect, NAME_SHOWN_MAX),
      input: clip(specOf(module).name, NAME_SHOWN_MAX),
    });
    setNote(state, module, withWarning(module, warning, 'usedResultDiscarded'));
  } else if (hasNoteCode(theirs, 'usedResultDiscarded')) setNote(state, module, theirs);
}
