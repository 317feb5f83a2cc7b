/** Recognises a whole rerun, or one with `--module`, whose kind was not recorded. */
import { usesPins } from '../../../core/cell/images/pins.ts';
import { isUnreusable } from '../../../core/cell/rules/partitions/foreign-results.ts';
import { orderInSlices } from '../../../core/cell/spec/needs.ts';
import type { ModuleSpec, RunSpec } from '../../../core/cell/spec/types.ts';
import { producersOf } from '../../../core/cell/state/foreach.ts';
import type { ModuleRecord, RunRecord } from '../../../core/cell/state/state.ts';
import type { Slice } from '../../../core/lib/slice.ts';

/**
 * Whether a rerun lacks a result that `--failed` would certainly have taken over from `before`.
 * @param spec The whole spec of both runs.
 */
export function* hasDiscardedResult(
  run: RunRecord,
  before: RunRecord,
  spec: RunSpec,
  slice: Slice,
): Generator<undefined, boolean> {
  const kept = new Set<number>();
  for (const position of yield* orderInSlices(spec.modules, slice)) {
    const module = spec.modules[position]!;
    const [earlier, own] = [producersOf(before, position), producersOf(run, position)];
    if (slice.spent(1 + module.needs.length + earlier.length)) yield undefined;
    if (!isUnconditional(module) || !module.needs.every((need) => kept.has(need))) continue;
    const isKept = (result: ModuleRecord): boolean => isLasting(result, module);
    if (earlier.some((result, at) => isKept(result) && (own[at]?.reusedFrom ?? 0) === 0))
      return true;
    if (before.modules[position]!.phase === 'succeeded' && earlier.every(isKept))
      kept.add(position);
  }
  return false;
}

/** Whether `--failed` needs nothing but a module's result and its dependencies to take it over. */
function isUnconditional(module: ModuleSpec): boolean {
  const { condition, publishes, wait, effectful } = module;
  return (
    (condition ?? publishes ?? wait?.approvers) === undefined && (effectful || !usesPins(module))
  );
}

/** Whether a result was complete at any time. Lost files do not make an effectful module run. */
function isLasting(result: ModuleRecord, { effectful }: ModuleSpec): boolean {
  const { phase, outcome } = result;
  if (phase !== 'succeeded' || outcome === null || isUnreusable(result)) return false;
  return outcome.valuesCut !== true && (effectful || outcome.files === undefined);
}
