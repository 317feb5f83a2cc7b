/**
 * Tracks whether a failure has been repaired. A run that did not succeed, its reruns and resumes,
 * and theirs, share one *failure ID*, which the later ones keep in `repairs`. The first of them to
 * succeed adds that ID to the table `repairedRuns`, which outlives it.
 */
import { tables } from '../../../../records/tables.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { Hasher } from '../../../lib/hash.ts';
import { mutant } from '../../../lib/mutants.ts';
import { parseRunId } from '../../spec/run-id.ts';
import type { SpecProblem } from '../../spec/run-spec.ts';
import type { RunSpec } from '../../spec/types.ts';
import { newRow } from '../../tables/table.ts';
import { decodeValue, encodeValue } from '../../tables/values.ts';
import { findRun, liveRunsWith } from '../accessors.ts';
import { countOf, isRunFinal, type CellState, type RunRecord } from '../state.ts';
import { runsOfKey } from './duplicates.ts';
import { factsAbout, rerunsOf } from './facts.ts';
import { supports } from '../../spec/level.ts';

const REPAIRS_PER_SCAN = 1000;

/** The rerun or resume that makes another one unnecessary. */
export interface Repair {
  readonly runId: string;
  readonly hasSucceeded: boolean;
}

/** A run ID alone is not enough, because a restored cell can give it to another request. */
export function ownFailureId(runId: string, requestKey: string): string {
  return new Hasher().text(runId).text(requestKey).hex();
}

const ownIds = new WeakMap<RunRecord, string>();

/** Returns the ID that a run shares with the earlier and later attempts to do its work. */
export function failureIdOf(state: CellState, run: RunRecord): string {
  return failureIdsOf(state, run)[0]!;
}

/** A first run has several IDs if its duplicates were rerun on other sides of a partition. */
export function failureIdsOf(state: CellState, run: RunRecord): string[] {
  const { spec, runId, requestKey } = run;
  if (spec.repairs !== undefined) return [spec.repairs];
  const own = getOrCreate(ownIds, run, () => ownFailureId(runId, requestKey));
  // Views ask this of every retained failure, and few of those have been rerun.
  if (!state.tables.runReruns.rows.has(requestKey)) return [own];
  const others = rerunsOf(state, run).filter((fact) => fact.runId !== runId);
  return [...others.map((fact) => ownFailureId(fact.runId, requestKey)), own];
}

/** Returns the run that a run reruns or resumes, if it is retained. */
export function repeatedRunOf(
  state: CellState,
  { rerunOf, spec }: RunRecord,
): RunRecord | undefined {
  return rerunOf === 0 ? spec.resumes && findRun(state, spec.resumes.run) : state.runs.get(rerunOf);
}

/**
 * Sets `repairs` in the spec of a new run, and ignores a submitted value.
 * @param before The run that it reruns or resumes. A repetition of a success repairs nothing.
 */
export function withRepairs(
  state: CellState,
  given: RunSpec,
  before: RunRecord | undefined,
): RunSpec {
  const isRepair = before !== undefined && before.phase !== 'succeeded';
  if (isRepair) return { ...given, repairs: failureIdOf(state, before) };
  if (given.repairs === undefined) return given;
  const { repairs: _repairs, ...spec } = given;
  return spec;
}

/** Returns `before`, unless it is already repaired. A further run is then new work, with its own failure ID. */
export function unlessRepaired(
  state: CellState,
  before: RunRecord | undefined,
): RunRecord | undefined {
  if (before === undefined || !supports(state.level, 'continuedRepairs')) return before;
  return repairOf(state, before)?.hasSucceeded === true ? undefined : before;
}

/** Whether a rerun of a failed or cancelled run has succeeded. */
export function isRepaired(state: CellState, run: RunRecord): boolean {
  const { rows } = state.tables.repairedRuns;
  return rows.size > 0 && failureIdsOf(state, run).some((id) => rows.has(id));
}

/** Returns the rerun of a run's failures that has succeeded, or else is unfinished. */
export function repairOf(state: CellState, run: RunRecord): Repair | undefined {
  if (run.phase === 'succeeded') return repairOfTolerated(state, run);
  if (run.phase !== 'failed' && run.phase !== 'cancelled') return undefined;
  const ids = failureIdsOf(state, run);
  const [row] = ids.flatMap((id) => state.tables.repairedRuns.rows.get(id) ?? []);
  if (row !== undefined)
    return { ...decodeValue('repairedRuns', row.versions[0].value)!, hasSucceeded: true };
  const [live] = ids.flatMap((id) => liveRunsWith(state, `repairs ${id}`));
  return live && { runId: live.runId, hasSucceeded: false };
}

/**
 * The reruns of a run that has succeeded despite failed modules share no failure ID, so they are
 * found by their links.
 */
function repairOfTolerated(state: CellState, run: RunRecord): Repair | undefined {
  if (countOf(run, 'failed') === 0 || !supports(state.level, 'continuedRepairs')) return undefined;
  let unfinished: Repair | undefined;
  const chain = new Set([run]);
  for (const one of chain) {
    const { runId, phase } = one;
    if (phase === 'succeeded' && countOf(one, 'failed') === 0) return { runId, hasSucceeded: true };
    if (!isRunFinal(phase)) unfinished ??= { runId, hasSucceeded: false };
    for (const { kind, rerunKey } of factsAbout(state, 'runReruns', one))
      if (kind === 'failed' || kind === 'resume')
        for (const rerun of runsOfKey(state, rerunKey)) chain.add(rerun);
  }
  return unfinished;
}

/** Says why this run needs no repair, or returns undefined. */
export function repairedProblem(state: CellState, run: RunRecord): SpecProblem | undefined {
  if (mutant(state.hooks, 'repaired-run-rerun')) return undefined;
  const code = 'RUN_REPAIRED';
  const repair = repairOf(state, run);
  if (repair === undefined)
    return run.phase === 'succeeded'
      ? { code, message: `run ${run.shortId} has succeeded` }
      : undefined;
  const outcome = repair.hasSucceeded ? 'has succeeded' : 'has not finished yet';
  const rerun = parseRunId(repair.runId).short;
  return { code, message: `run ${run.shortId} was rerun as ${rerun}, which ${outcome}` };
}

/** Records the success of a run that repairs a failure. It ignores any other run. */
export function recordRepair(state: CellState, { spec, phase, runId }: RunRecord): void {
  const { rows } = state.tables.repairedRuns;
  if (spec.repairs === undefined || phase !== 'succeeded' || rows.has(spec.repairs)) return;
  if (mutant(state.hooks, 'repair-not-recorded')) return;
  const value = encodeValue('repairedRuns', { runId });
  rows.set(spec.repairs, [newRow(`${spec.repairs} ${runId}`, value, state.now)]);
  state.sharedRevision = state.appliedIndex;
  // The retained failures alone can exceed the limit, so the table is not scanned for each repair.
  const isDue = !supports(state.level, 'continuedRepairs') || rows.size % REPAIRS_PER_SCAN === 0;
  if (rows.size > tables.repairedRuns.keysMax && isDue) forgetUnneededRepairs(state);
}

/** Deletes the rows of the failures that are no longer retained. */
function forgetUnneededRepairs(state: CellState): void {
  const needed = new Set<string>();
  for (const run of state.runs.values())
    if (run.phase !== 'succeeded' && (isRunFinal(run.phase) || run.spec.repairs !== undefined))
      for (const id of failureIdsOf(state, run)) needed.add(id);
  const { rows } = state.tables.repairedRuns;
  for (const id of rows.keys()) if (!needed.has(id)) rows.delete(id);
}
