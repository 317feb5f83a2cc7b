/**
 * Decides what becomes of `rerun --failed` and `--resume`, given the other runs of the chain. A rerun
 * continues from the newest run if it can. Either is refused if it could repeat an effect.
 */
import { checkInSlices } from '../../../core/cell/spec/run-spec.ts';
import type { Reply, RunSpec } from '../../../core/cell/spec/types.ts';
import { findRun } from '../../../core/cell/state/accessors.ts';
import { distinct, itemName, namesOf } from '../../../core/cell/state/item-names.ts';
import { newRunInSlices } from '../../../core/cell/state/run-record.ts';
import {
  isRunFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../../../core/cell/state/state.ts';
import { originOf } from '../../../core/cell/state/lineage.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import type { Slice } from '../../../core/lib/slice.ts';
import { wholeBytes } from '../../../core/lib/patched-bytes.ts';
import { memberOf, newestFirst, othersOf, reachable, type Member } from './chain.ts';
import { effectsOf, unsettledOf } from './effects.ts';
import { obstacleOf, type Obstacle } from './obstacles.ts';
import { hasFailures, refusalOf } from './refusals.ts';

/**
 * Returns the run whose failed modules `rerun --failed` of `named` runs, or a refusal. The reducer
 * refuses what is wrong with that run itself.
 */
export function* baseOfRerun(
  state: CellState,
  named: RunRecord,
  slice: Slice,
): Generator<undefined, RunRecord | Reply> {
  if (!canRerun(named)) return named;
  const member = yield* memberOf(state, named, slice);
  if (isAlone(state, member)) return named;
  // The summary of a run that finished below level 6 does not say which modules are effectful.
  const spec =
    (named.source && (yield* state.hooks.decodeSubmit(wholeBytes(named.source), slice))) ??
    named.spec;
  const effects = yield* effectsOf(spec, new Set(), slice);
  function* obstacleFrom(base: Member): Generator<undefined, Obstacle | undefined> {
    const { unfinished, downstream } = yield* unsettledOf(base.run!, slice);
    const open = effects
      .filter((position) => unfinished.has(position) || downstream.has(position))
      .map((position) => ({ module: spec.modules[position]!, isAdded: () => false }));
    return yield* obstacleOf(state, base, open, slice);
  }
  const [newest = member] = [...reachable(member, ({ samePipeline }) => samePipeline)]
    .filter(({ run }) => run !== undefined && isRunFinal(run.phase))
    .sort(newestFirst);
  if (
    newest !== member &&
    canRerun(newest.run!) &&
    (yield* hasResultsOf(newest.run!, named, slice)) &&
    (yield* obstacleFrom(newest)) === undefined
  )
    return newest.run!;
  const obstacle = yield* obstacleFrom(member);
  return obstacle === undefined ? named : refusalOf(obstacle, member, 'rerun');
}

/** Returns the refusal for a submitted run that resumes another, if it could repeat an effect. */
export function* resumeRefusal(
  state: CellState,
  spec: RunSpec,
  slice: Slice,
): Generator<undefined, Reply | undefined> {
  const named = spec.resumes && findRun(state, spec.resumes.run);
  if (named === undefined || !isRunFinal(named.phase)) return undefined;
  const member = yield* memberOf(state, named, slice);
  if (isAlone(state, member)) return undefined;
  const checked = yield* checkInSlices(spec, slice);
  // The reducer refuses an invalid spec.
  if ('code' in checked) return undefined;
  const { number } = named;
  const init = { home: originOf(state, number), number, spec, requestKey: '', at: 0, revision: 0 };
  const run = yield* newRunInSlices(init, checked, slice);
  const repeated = new Set(spec.resumes!.repeated);
  const lists = new Map<number, ReadonlySet<string>>();
  const effects = (yield* effectsOf(spec, yield* effectfulNames(member, slice), slice))
    .filter((position) => !repeated.has(position))
    .map((position) => ({
      module: spec.modules[position]!,
      isAdded: (success: ModuleRecord) =>
        success.item === -1 ||
        getOrCreate(lists, position, () => listedNames(state, run, position)).has(
          itemName(success),
        ),
    }));
  const obstacle = yield* obstacleOf(state, member, effects, slice);
  return obstacle && refusalOf(obstacle, member, 'resume');
}

/** Whether `rerun --failed` of `named` may have created `run`, by continuing from a newer run. */
export function* mayHaveCreated(
  state: CellState,
  named: RunRecord,
  run: RunRecord,
  slice: Slice,
): Generator<undefined, boolean> {
  const member = yield* memberOf(state, named, slice);
  const same = reachable(member, ({ samePipeline }) => samePipeline);
  return [...same].some((one) => one.run === run && newestFirst(one, member) < 0);
}

function canRerun(run: RunRecord): boolean {
  return isRunFinal(run.phase) && run.source !== null && hasFailures(run);
}

/** Whether no other run of the chain can exist, on this side of a partition or another. */
function isAlone({ lineage }: CellState, { parents, children, duplicates }: Member): boolean {
  return parents.size + children.size + duplicates.size + lineage.divergedCells.size === 0;
}

/** Whether a run has every result that a rerun of `earlier`, with the same pipeline, would keep. */
function* hasResultsOf(
  run: RunRecord,
  earlier: RunRecord,
  slice: Slice,
): Generator<undefined, boolean> {
  const { downstream } = yield* unsettledOf(earlier, slice);
  for (const { phase, template, item } of earlier.modules) {
    if (slice.spent(1)) yield undefined;
    if (phase !== 'succeeded' || downstream.has(template)) continue;
    const { first = 0, count = 0 } = run.expansions.get(template) ?? {};
    if (item >= count || run.modules[item === -1 ? template : first + item]?.phase !== 'succeeded')
      return false;
  }
  return true;
}

/** Returns the names of the modules that are effectful in any run of a chain. */
function* effectfulNames(member: Member, slice: Slice): Generator<undefined, Set<string>> {
  const names = new Set<string>();
  for (const { run } of [member, ...othersOf(member)])
    for (const { name, effectful } of run?.spec.modules ?? []) {
      if (effectful) names.add(name);
      if (slice.spent(1)) yield undefined;
    }
  return names;
}

/** Returns the names of a module's items, if its list is known at submission. */
function listedNames({ level }: CellState, run: RunRecord, position: number): ReadonlySet<string> {
  const type = run.spec.modules[position]!.foreach?.source.type;
  return new Set(
    type === 'list' || type === 'param' ? distinct(namesOf(run, position, level)) : [],
  );
}
