/** Restores a finished run from its summary, for queries that compute its modules' inputs again. */
import { wholeBytes } from '../../../lib/patched-bytes.ts';
import type { Slice } from '../../../lib/slice.ts';
import { specOf } from '../accessors.ts';
import { newRunConditions } from '../conditions.ts';
import { producersOf } from '../foreach.ts';
import type { CellState, ModuleRecord, RunRecord } from '../state.ts';

/** Copying one module costs this many steps of the `Slice` work budget. */
const MODULE_STEPS = 10;

/**
 * Returns a copy of a run with the spec that it was submitted with, or undefined if that has been
 * evicted. The copy does not change between slices, and shares no memoised values with the state.
 */
export function* withFullSpec(
  state: CellState,
  run: RunRecord,
  slice: Slice,
): Generator<undefined, RunRecord | undefined> {
  const { summary, source } = run;
  const decoded =
    summary && source !== null && (yield* state.hooks.decodeSubmit(wholeBytes(source), slice));
  const spec = summary ? decoded : run.spec;
  if (spec === undefined || spec === false) return undefined;
  const modules: ModuleRecord[] = [];
  const expansions = new Map(Array.from(run.expansions, ([at, one]) => [at, { ...one }]));
  const copy = {
    ...run,
    spec,
    summary: false,
    flow: newRunConditions(spec.modules),
    modules,
    expansions,
  };
  for (const module of run.modules) {
    const outcome = module.outcome && { ...module.outcome };
    modules.push({ ...module, run: copy, outcome, valuesDigest: null, inputsHash: '' });
    if (slice.spent(MODULE_STEPS)) yield undefined;
  }
  return copy;
}

/** Whether the output values of a module's dependencies were dropped or cannot be read. */
export function lacksValues(module: ModuleRecord): boolean {
  return specOf(module).needs.some((need) =>
    producersOf(module.run, need).some(({ outcome }) => outcome?.valuesCut === true),
  );
}
