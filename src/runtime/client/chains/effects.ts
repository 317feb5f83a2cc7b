/**
 * Finds the modules that a rerun or a resume must not repeat unasked. These *effects* are the
 * effectful modules and the modules behind an approval.
 */
import { orderInSlices } from '../../../core/cell/spec/needs.ts';
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import { CANCELLED, FAILURE, SUCCESS } from '../../../core/cell/state/conditions.ts';
import { producersOf } from '../../../core/cell/state/foreach.ts';
import type { ModuleRecord, RunRecord } from '../../../core/cell/state/state.ts';
import type { Slice } from '../../../core/lib/slice.ts';

/**
 * Returns the positions of the effects in a spec, except for those that never run, and those that
 * run only after a failure or a cancel, which are part of each attempt.
 * @param wasEffectful The names of the modules that were effectful in other runs of the chain.
 */
export function* effectsOf(
  { modules }: RunSpec,
  wasEffectful: ReadonlySet<string>,
  slice: Slice,
): Generator<undefined, number[]> {
  const approved = new Set<number>();
  const effects: number[] = [];
  for (const position of yield* orderInSlices(modules, slice)) {
    const { name, needs, effectful, wait, condition, publishes } = modules[position]!;
    if (needs.some((need) => approved.has(need) || modules[need]!.wait?.kind === 'approval'))
      approved.add(position);
    const under = condition?.under ?? SUCCESS;
    const isWork = wait === undefined && publishes === undefined;
    const isOrdinary = (under & ~(FAILURE | CANCELLED)) !== 0;
    if (isWork && isOrdinary && (effectful || approved.has(position) || wasEffectful.has(name)))
      effects.push(position);
    if (slice.spent(1 + needs.length)) yield undefined;
  }
  return effects;
}

/** The modules of a finished run that `--failed` does not simply take over, by position. */
export interface Unsettled {
  /** The modules that did not succeed, or have an item that did not. */
  readonly unfinished: ReadonlySet<number>;
  /** Everything downstream of those. */
  readonly downstream: ReadonlySet<number>;
}

export function* unsettledOf(run: RunRecord, slice: Slice): Generator<undefined, Unsettled> {
  const unfinished = new Set<number>();
  const downstream = new Set<number>();
  for (const { template, phase } of run.modules) {
    if (phase !== 'succeeded') unfinished.add(template);
    if (slice.spent(1)) yield undefined;
  }
  for (const position of yield* orderInSlices(run.spec.modules, slice, run)) {
    const { needs } = run.spec.modules[position]!;
    if (needs.some((need) => unfinished.has(need) || downstream.has(need)))
      downstream.add(position);
    if (slice.spent(1 + needs.length)) yield undefined;
  }
  return { unfinished, downstream };
}

/**
 * Returns the successes that `--failed` of a finished run would execute again, because they follow a
 * failure. There is one for each module. Clean-ups are left out, and so are the modules behind named
 * approvers, who are asked again.
 */
export function* successesBehindFailures(
  run: RunRecord,
  spec: RunSpec,
  slice: Slice,
): Generator<undefined, ModuleRecord[]> {
  const { downstream } = yield* unsettledOf(run, slice);
  const askedAgain = new Set<number>();
  for (const position of yield* orderInSlices(spec.modules, slice)) {
    const { needs, wait } = spec.modules[position]!;
    if (wait?.approvers !== undefined || needs.some((need) => askedAgain.has(need)))
      askedAgain.add(position);
    if (slice.spent(1 + needs.length)) yield undefined;
  }
  const hasFailed = (need: number): boolean =>
    run.modules[need]!.phase === 'failed' && !run.expansions.has(need);
  const successes: ModuleRecord[] = [];
  for (const position of yield* effectsOf(spec, new Set(), slice)) {
    const { needs, effectful, condition } = spec.modules[position]!;
    const cleansUp = ((condition?.under ?? 0) & (FAILURE | CANCELLED)) !== 0;
    if (!downstream.has(position) || askedAgain.has(position) || cleansUp) continue;
    // The rerun keeps an effectful result if its inputs turn out the same.
    if (effectful && !needs.some(hasFailed)) continue;
    const producers = producersOf(run, position);
    const success = producers.find(({ phase }) => phase === 'succeeded');
    if (success !== undefined) successes.push(success);
    if (slice.spent(producers.length)) yield undefined;
  }
  return successes;
}
