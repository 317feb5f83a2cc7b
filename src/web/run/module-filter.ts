/** Applies the module filters of the URL: `find`, `state` and `step`. */
import { useMemo } from 'preact/hooks';
import { query } from '../route.ts';
import type { RunModel, State } from './run-model.ts';
import { changes } from './run-store.ts';
import { stepsOf, type Step } from './steps.ts';

/** Returns the group of similar modules that the URL selects, if any. */
export function selectedGroup(model: RunModel): Step | undefined {
  const module = model.positionOf(query('step'));
  if (module === undefined) return undefined;
  const { list, stepOf } = stepsOf(model);
  return list[stepOf[module]!];
}

/** Returns the positions of the modules that match the filters. */
export function useMatching(model: RunModel): readonly number[] {
  const text = query('find');
  const state = query('state') as State | '';
  const within = selectedGroup(model)?.members;
  return useMemo(
    () => model.matching({ text, state, ...(within === undefined ? {} : { within }) }),
    [model, text, state, within, changes.value],
  );
}
