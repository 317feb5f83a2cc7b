/** Finds the effects that `--failed` would repeat although they succeeded in the run that it reruns. */
import { rowNeeds } from '../../../core/cell/spec/lists/rows.ts';
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import { producersOf } from '../../../core/cell/state/foreach.ts';
import type { ModuleRecord, RunRecord } from '../../../core/cell/state/state.ts';
import type { Slice } from '../../../core/lib/slice.ts';
import { effectsOf, isApproval, isCleanup, unsettledOf, withDependents } from './effects.ts';
import { sameRows } from '../../../core/cell/state/lists/matching-items.ts';
import { dependsOnAny, hasSeparateRows } from '../../../core/cell/state/lists/dependencies.ts';
import { orderInSlices } from '../../../core/cell/spec/needs.ts';

/**
 * The successes to look for. In the run that the user names, only `approved` ones are protected: its
 * other effects run again with a warning, like everything else that follows a failure.
 */
export type Protected = 'approved' | 'all';

/**
 * Returns one such success for each module, by position. Cleanups are left out, and so is the work
 * behind an approval that has to be given again.
 * @param spec The whole spec of `run`, which has finished.
 */
export function* successesBehindFailures(
  run: RunRecord,
  spec: RunSpec,
  which: Protected,
  slice: Slice,
): Generator<undefined, Map<number, ModuleRecord>> {
  const { downstream } = yield* unsettledOf(run, slice);
  const approved = yield* withDependents(spec, isApproval, slice);
  const approvedAgain = yield* withDependents(
    spec,
    (module, at) =>
      isApproval(module) && (module.wait!.approvers !== undefined || downstream.has(at)),
    slice,
  );
  const kept = yield* keptRows(run, spec, slice);
  const successes = new Map<number, ModuleRecord>();
  for (const position of yield* effectsOf(spec, new Set(), slice)) {
    if (!downstream.has(position) || approvedAgain.has(position)) continue;
    if (isCleanup(spec.modules[position]!)) continue;
    const producers = producersOf(run, position);
    const own = producers.filter((one) => one.phase === 'succeeded' && !kept.has(one.index));
    if (slice.spent(producers.length)) yield undefined;
    if (own.length === 0) continue;
    // Changed inputs are a reason to repeat an effectful module, but not on an old approval.
    if (
      approved.has(position) ||
      (which === 'all' && (yield* hasIncomparableNeed(own, spec, downstream, slice)))
    )
      successes.set(position, own[0]!);
  }
  return successes;
}

/** Returns the positions of the independent rows that follow no failure, and so are taken over. */
function* keptRows(run: RunRecord, spec: RunSpec, slice: Slice): Generator<undefined, Set<number>> {
  const kept = new Set<number>();
  if (spec.modules.every(({ independentRows }) => independentRows === undefined)) return kept;
  const { unfinished, downstream } = yield* unsettledOf(run, slice);
  const runsAgain = (at: number): boolean =>
    at < spec.modules.length ? unfinished.has(at) || downstream.has(at) : !kept.has(at);
  for (const at of yield* orderInSlices(spec.modules, slice)) {
    if (!hasSeparateRows(run, spec, at)) continue;
    const followsRepeat = dependsOnAny(run, spec, at, runsAgain);
    for (const row of producersOf(run, at)) {
      const hasEnded = row.phase === 'succeeded' || row.phase === 'skipped';
      if (hasEnded && !followsRepeat(row)) kept.add(row.index);
      if (slice.spent(1)) yield undefined;
    }
  }
  return kept;
}

/**
 * Whether a rerun could repeat one of a module's successes although nothing has changed. It compares
 * outputs, so a dependency that runs again and had none always counts as changed.
 */
function* hasIncomparableNeed(
  successes: readonly ModuleRecord[],
  spec: RunSpec,
  downstream: ReadonlySet<number>,
  slice: Slice,
): Generator<undefined, boolean> {
  const { run, template } = successes[0]!;
  const { needs, foreach } = spec.modules[template]!;
  const withSpec = { ...run, spec };
  const byRow = rowNeeds(spec, template);
  for (const need of needs) {
    // An item depends only on its own entry of its list.
    if (foreach !== undefined && 'module' in foreach.source && foreach.source.module === need)
      continue;
    const module = spec.modules[need]!;
    const successRunsAgain = downstream.has(need) && (!module.effectful || isCleanup(module));
    const matching = ({ item }: ModuleRecord): ModuleRecord[] =>
      sameRows({ run: withSpec, template, item }, need);
    const read = byRow.includes(need) ? successes.flatMap(matching) : producersOf(run, need);
    for (const producer of read) {
      const { phase } = producer;
      if (phase === 'succeeded' ? successRunsAgain && !hasOutputs(producer) : phase !== 'skipped')
        return true;
      if (slice.spent(1)) yield undefined;
    }
  }
  return false;
}

function hasOutputs({ outcome }: ModuleRecord): boolean {
  const { values = {}, files = {}, packedValues } = outcome ?? {};
  return packedValues !== undefined || Object.keys({ ...values, ...files }).length > 0;
}
