/** Refuses a `rerun --failed` or `--resume` whose repair is unfinished or has succeeded. */
import { refuse } from '../../../core/cell/spec/reply.ts';
import type { Reply, RunSpec } from '../../../core/cell/spec/types.ts';
import { findRun } from '../../../core/cell/state/accessors.ts';
import { producersOf } from '../../../core/cell/state/foreach.ts';
import { repairedProblem, repairOf } from '../../../core/cell/state/requests/repairs.ts';
import type { CellState, RunRecord } from '../../../core/cell/state/state.ts';
import type { Slice } from '../../../core/lib/slice.ts';
import { isSameRun } from '../../../upgrade/requests/same-run.ts';
import { RunIndex } from './run-index.ts';

export function repeatedRerunRefusal(state: CellState, named: RunRecord): Reply | undefined {
  const repair = repairOf(state, named);
  if (repair === undefined) return undefined;
  const run = findRun(state, repair.runId);
  if (run !== undefined && isBefore(run, named)) return undefined;
  return run === undefined || coversFailures(run, named)
    ? repairedRefusal(state, named)
    : undefined;
}

/** A resume with `--rerun`, or with other files or parameters than the repair, asks for something new. */
export function* repeatedResumeRefusal(
  state: CellState,
  spec: RunSpec,
  slice: Slice,
): Generator<undefined, Reply | undefined> {
  const named = spec.resumes && findRun(state, spec.resumes.run);
  const repair = named && repairOf(state, named);
  if (named === undefined || repair === undefined) return undefined;
  if (spec.noCache === true || spec.resumes!.repeated?.length) return undefined;
  const run = findRun(state, repair.runId) ?? named;
  if (run !== named && isBefore(run, named)) return undefined;
  const repaired = yield* new RunIndex(state, slice).specOf(run);
  const isSame = yield* isSameRun(withoutResumes(spec), withoutResumes(repaired), slice);
  return isSame ? repairedRefusal(state, named) : undefined;
}

export function repairedRefusal(state: CellState, named: RunRecord): Reply | undefined {
  const problem = repairedProblem(state, named);
  return problem && refuse(problem.code, problem.message);
}

/** A stored run can have the failure ID of one that was repaired before it began. */
function isBefore(repair: RunRecord, named: RunRecord): boolean {
  const hasEnded = repair.phase === 'succeeded' && repair.finishedAt <= named.submittedAt;
  return hasEnded && repair.number < named.number;
}

/** Whether a repair has all that is left of a run, which a resume with `--only` may lack. */
function coversFailures(repair: RunRecord, named: RunRecord): boolean {
  if (repair.rerunOf === named.number) return true;
  const positions = new Map(repair.spec.modules.map(({ name }, at) => [name, at]));
  return named.spec.modules.every(({ name, wait }, at) => {
    if (named.modules[at]!.phase === 'succeeded' || wait?.isDelay === true) return true;
    const position = positions.get(name);
    if (position === undefined) return false;
    const isExpanded = repair.expansions.has(position);
    return !isExpanded || producersOf(repair, position).length >= producersOf(named, at).length;
  });
}

function withoutResumes({ resumes: _resumes, ...spec }: RunSpec): RunSpec {
  return spec;
}
