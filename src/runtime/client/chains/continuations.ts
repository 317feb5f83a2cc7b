/**
 * Decides what becomes of `rerun --failed` and `--resume`, given the other runs of the chain. A rerun
 * continues from the newest run if it can. Either is refused if it could repeat an effect.
 */
import { refuse } from '../../../core/cell/spec/reply.ts';
import { checkInSlices } from '../../../core/cell/spec/run-spec.ts';
import type { Reply, RunSpec } from '../../../core/cell/spec/types.ts';
import { findRun, isLatest } from '../../../core/cell/state/accessors.ts';
import { isRunFinal, type CellState, type RunRecord } from '../../../core/cell/state/state.ts';
import type { Slice } from '../../../core/lib/slice.ts';
import { adviceFor } from './advice.ts';
import { hasFailures, memberOf, newestFirst, othersOf, reachable, type Member } from './chain.ts';
import { effectsOf, isApproval, unsettledOf } from './effects.ts';
import { obstacleOf } from './obstacles.ts';
import { effectsOfRerun, effectsOfResume } from './open-effects.ts';
import { refusalOf } from './refusals.ts';
import { RunIndex } from './run-index.ts';
import { repairOf } from '../../../core/cell/state/requests/repairs.ts';
import { isDelay } from '../../../core/cell/waits/status.ts';

/**
 * Returns the run whose failed modules `rerun --failed` of `named` runs, or a refusal. The reducer
 * refuses what is wrong with that run itself.
 */
export function* baseOfRerun(
  state: CellState,
  named: RunRecord,
  slice: Slice,
): Generator<undefined, RunRecord | Reply> {
  if (!isRunFinal(named.phase)) return liveRefusal(named, 'rerun') ?? named;
  if (!canRerun(named) || isPlainFailedJob(state, named)) return named;
  const member = yield* memberOf(state, named, slice);
  if (isAlone(state, member) && !hasEffects(named.spec)) return named;
  const index = new RunIndex(state, slice);
  const spec = yield* index.specOf(named);
  function* canContinue(from: Member): Generator<undefined, boolean> {
    const run = from.run!;
    if (!canRerun(run) || !(yield* hasResultsOf(run, named, slice))) return false;
    const open = yield* effectsOfRerun(run, spec, 'all', slice);
    return (yield* obstacleOf(state, from, open, index)) === undefined;
  }
  const [newest = member] = [...reachable(member, ({ samePipeline }) => samePipeline)]
    .filter(({ run }) => run !== undefined && isRunFinal(run.phase))
    .sort(newestFirst);
  if (newest !== member && (yield* canContinue(newest))) return newest.run!;
  const effects = yield* effectsOfRerun(named, spec, 'approved', slice);
  const obstacle = yield* obstacleOf(state, member, effects, index);
  if (obstacle === undefined) return named;
  const request = { how: 'rerun', base: member, spec, effects } as const;
  return refusalOf(obstacle, request, yield* adviceFor(state, request, obstacle, index, slice));
}

/** Returns the refusal for a submitted run that resumes another, if it could repeat an effect. */
export function* resumeRefusal(
  state: CellState,
  spec: RunSpec,
  slice: Slice,
): Generator<undefined, Reply | undefined> {
  if (spec.resumes === undefined) return undefined;
  if (isLatest(spec.resumes.run))
    return refuse(
      'REQUEST_INVALID',
      '`resumes.run` must be a run ID, because `latest` would name the new run itself; `skein runs view latest` shows the ID',
    );
  const named = findRun(state, spec.resumes.run);
  if (named === undefined)
    return hasEffects(spec)
      ? refuse('RUN_NOT_FOUND', `run ${spec.resumes.run} does not exist, so it cannot be resumed`)
      : undefined;
  if (!isRunFinal(named.phase)) return liveRefusal(named, 'resumed');
  const member = yield* memberOf(state, named, slice);
  if (isAlone(state, member) && !hasEffects(named.spec)) return undefined;
  const checked = yield* checkInSlices(spec, slice);
  // The reducer refuses an invalid spec.
  if ('code' in checked) return undefined;
  const index = new RunIndex(state, slice);
  const positions = yield* effectsOf(spec, yield* effectfulNames(member, slice), slice);
  const effects = yield* effectsOfResume(named, spec, positions, index, slice);
  const obstacle = yield* obstacleOf(state, member, effects, index);
  if (obstacle === undefined) return undefined;
  const request = { how: 'resume', base: member, spec, effects } as const;
  return refusalOf(obstacle, request, yield* adviceFor(state, request, obstacle, index, slice));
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

/** A run may finish before the request is applied, and the reducer would then accept it unchecked. */
function liveRefusal(run: RunRecord, verb: string): Reply | undefined {
  if (!hasEffects(run.spec)) return undefined;
  const message = `run ${run.shortId} has not finished yet; only finished runs can be ${verb}`;
  return refuse('RUN_LIVE', message);
}

/**
 * Whether a run is the last failure of a job with a single task, so that no run of its chain has a
 * result. Finding a chain reads all runs, which would be too slow for the failures of an outage.
 */
function isPlainFailedJob(state: CellState, run: RunRecord): boolean {
  const { spec, modules, requestKey } = run;
  const tasks = modules.filter((module) => !isDelay(module));
  return (
    spec.trigger !== undefined &&
    spec.resumes === undefined &&
    tasks.length === 1 &&
    tasks[0]!.phase === 'failed' &&
    repairOf(state, run) === undefined &&
    !state.tables.runReruns.rows.has(requestKey) &&
    state.runsByKey.get(requestKey)?.length === 1 &&
    state.lineage.divergedCells.size === 0
  );
}

function canRerun(run: RunRecord): boolean {
  return isRunFinal(run.phase) && run.source !== null && hasFailures(run);
}

function hasEffects({ modules }: RunSpec): boolean {
  return modules.some((module) => module.effectful || isApproval(module));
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
