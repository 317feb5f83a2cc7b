/**
 * Fills the memos that only the leader needs, to look up and assign a module that gathers a long
 * list. Like those of `state/reading/long-lists.ts`, they do not change the state.
 */
import type { Slice } from '../../lib/slice.ts';
import { earlierResult, isResumed } from '../rules/reuse/resume.ts';
import { specOf } from '../state/accessors.ts';
import { countingNeeds } from '../state/conditions.ts';
import { omitsFailedValues } from '../state/failed-values/rule.ts';
import { gatherValues } from '../state/foreach.ts';
import { isLong, type ModulePlace } from '../state/reading/long-lists.ts';
import { moduleAt, type CellState, type ModuleRecord } from '../state/state.ts';
import { resumedResult } from './resumed.ts';

/** No entry may be applied until the generator has finished. */
export function* prepareClaims(
  state: CellState,
  places: readonly ModulePlace[],
  slice: Slice,
): Generator<undefined, void> {
  for (const place of places) {
    const module = moduleAt(state, place.run, place.module);
    if (module?.phase !== 'ready') continue;
    const { run } = module;
    const spec = specOf(module);
    const longNeeds = countingNeeds(spec).filter((need) => isLong(module, need));
    if (longNeeds.length === 0) continue;
    if (isResumed(module) && (yield* hasEarlierResult(state, module, slice))) continue;
    for (const need of longNeeds) {
      const list = run.modules[need]!;
      // The cancelled items of any other list may still report values.
      if (list.phase === 'succeeded')
        yield* gatherValues(list, omitsFailedValues(run.spec, spec, need), slice);
    }
  }
}

/** A resume makes two memoised comparisons. Each visits every item, and so gets its own slice. */
function* hasEarlierResult(
  state: CellState,
  module: ModuleRecord,
  slice: Slice,
): Generator<undefined, boolean> {
  const steps = module.run.modules.length;
  if (slice.spent(steps)) yield undefined;
  earlierResult(state, module);
  if (slice.spent(steps)) yield undefined;
  const result = resumedResult(state, module);
  if (slice.spent(steps)) yield undefined;
  return typeof result === 'object';
}
