/**
 * Finds the modules that a rerun or a resume must not repeat unasked. These *effects* are the
 * effectful modules and the modules behind an approval.
 */
import { orderInSlices } from '../../../core/cell/spec/needs.ts';
import type { ModuleSpec, RunSpec } from '../../../core/cell/spec/types.ts';
import { CANCELLED, FAILURE, SUCCESS } from '../../../core/cell/state/conditions.ts';
import { isSkippedOffline } from '../../../core/cell/state/lists/node-lists.ts';
import type { ModuleRecord, RunRecord } from '../../../core/cell/state/state.ts';
import type { Slice } from '../../../core/lib/slice.ts';

/**
 * Returns the positions of the effects in a spec, except for those that never run, and those that
 * run only after a failure or a cancel, which are part of each attempt.
 * @param wasEffectful The names of the modules that were effectful in other runs of the chain.
 */
export function* effectsOf(
  spec: RunSpec,
  wasEffectful: ReadonlySet<string>,
  slice: Slice,
): Generator<undefined, number[]> {
  const approved = yield* withDependents(spec, isApproval, slice);
  const effects: number[] = [];
  for (const position of yield* orderInSlices(spec.modules, slice)) {
    const { name, effectful, wait, condition, publishes } = spec.modules[position]!;
    const under = condition?.under ?? SUCCESS;
    const isWork = wait === undefined && publishes === undefined;
    const isOrdinary = (under & ~(FAILURE | CANCELLED)) !== 0;
    if (isWork && isOrdinary && (effectful || approved.has(position) || wasEffectful.has(name)))
      effects.push(position);
    if (slice.spent(1)) yield undefined;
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
  for (const record of run.modules) {
    if (record.phase !== 'succeeded' && !isLeftOut(record)) unfinished.add(record.template);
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

/** Whether an item was skipped in a way that a rerun takes over. */
function isLeftOut(record: ModuleRecord): boolean {
  return (
    record.item !== -1 &&
    record.phase === 'skipped' &&
    !isSkippedOffline(record) &&
    record.run.modules[record.template]!.phase === 'succeeded'
  );
}

/** Returns the positions of the modules that `isChosen` selects, and of everything downstream. */
export function* withDependents(
  { modules }: RunSpec,
  isChosen: (module: ModuleSpec, position: number) => boolean,
  slice: Slice,
): Generator<undefined, Set<number>> {
  const found = new Set<number>();
  for (const position of yield* orderInSlices(modules, slice)) {
    const module = modules[position]!;
    if (module.needs.some((need) => found.has(need)) || isChosen(module, position))
      found.add(position);
    if (slice.spent(1 + module.needs.length)) yield undefined;
  }
  return found;
}

export function isApproval({ wait }: ModuleSpec): boolean {
  return wait?.kind === 'approval';
}

/** Whether a module also runs after a failure or a cancel, and so follows every attempt. */
export function isCleanup({ condition }: ModuleSpec): boolean {
  return ((condition?.under ?? 0) & (FAILURE | CANCELLED)) !== 0;
}
