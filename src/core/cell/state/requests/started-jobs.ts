/**
 * The table `startedJobs`, in which a run remembers the jobs that its tasks have started. Their request
 * keys may be forgotten long before a failure is repaired. The rows belong to the run's failure ID, so
 * its reruns and resumes find them, and they are deleted when one of those succeeds.
 */
import { STARTED_JOBS_MAX } from '../../../../records/limits.ts';
import { tables } from '../../../../records/tables.ts';
import type { RunId } from '../../../lib/ids.ts';
import { mutant } from '../../../lib/mutants.ts';
import { supports } from '../../spec/level.ts';
import { newRow } from '../../tables/table.ts';
import { decodeValue, encodeValue } from '../../tables/values.ts';
import { countOf, type CellState, type RunRecord } from '../state.ts';
import { failureIdOf, failureIdsOf, ownFailureId, repeatedRunOf } from './repairs.ts';
import { LIVE_RUNS_MAX } from '../../spec/limits.ts';
import { requestKeyOf } from '../backlog/backlog.ts';
import { publicIdOf } from '../lineage/lineage.ts';

/** The rows of a run are spread over keys by the first digit of their IDs, so that each list is short. */
const DIGITS = '0123456789abcdef'.split('');
/** A row whose ID ends like this, which is one in 4,096, deletes the rows of removed runs. */
const SWEEP_SUFFIX = '000';

/** Returns the job that this run, or one that it repairs, has started under a request key. */
export function startedJob(state: CellState, parent: RunRecord, key: string): RunId | undefined {
  for (const failure of continuedFailures(state, parent)) {
    const { id } = newRow(`${failure} ${key}`, '', 0);
    const row = state.tables.startedJobs.rows.get(failure + id[0])?.find((one) => one.id === id);
    if (row !== undefined) return decodeValue('startedJobs', row.versions[0].value)!.runId as RunId;
  }
  return undefined;
}

/**
 * Returns the failure IDs of a run and of those that it continues. They differ after a run that has
 * succeeded despite failed modules.
 */
function continuedFailures(state: CellState, run: RunRecord): Set<string> {
  const chain = new Set([run]);
  for (const one of chain) {
    if (one.spec.continuedKeys === undefined) break;
    const before = repeatedRunOf(state, one);
    if (before !== undefined) chain.add(before);
  }
  return new Set([...chain].flatMap((one) => failureIdsOf(state, one)));
}

export function rememberJob(state: CellState, parent: RunRecord, key: string, runId: string): void {
  if (!supports(state.level, 'continuedRepairs') || mutant(state.hooks, 'started-job-forgotten'))
    return;
  const { rows } = state.tables.startedJobs;
  const failure = failureIdOf(state, parent);
  const row = newRow(`${failure} ${key}`, encodeValue('startedJobs', { runId }), state.now);
  if (row.id.endsWith(SWEEP_SUFFIX)) forgetRemovedRuns(state);
  const earlier = rows.get(failure + row.id[0]) ?? [];
  if (earlier.length >= STARTED_JOBS_MAX / DIGITS.length) return;
  if (earlier.length === 0 && rows.size >= tables.startedJobs.keysMax) return;
  rows.set(failure + row.id[0], [...earlier, row]);
  state.sharedRevision = state.appliedIndex;
}

/** Forgets the jobs of a run that has ended and left nothing to repair. It ignores any other run. */
export function forgetStartedJobs(state: CellState, run: RunRecord): void {
  const { rows } = state.tables.startedJobs;
  if (rows.size === 0 || !isComplete(run)) return;
  const failure = failureIdOf(state, run);
  for (const digit of DIGITS)
    if (rows.delete(failure + digit)) state.sharedRevision = state.appliedIndex;
}

function isComplete(run: RunRecord): boolean {
  return run.phase === 'succeeded' && countOf(run, 'failed') === 0;
}

function forgetRemovedRuns(state: CellState): void {
  const postponed = state.backlog.postponedLanes().map(({ jobs }) => jobs);
  // The rows stay until a later sweep can afford to look at all jobs that may have some.
  if (postponed.reduce((sum, { size }) => sum + size, 0) > LIVE_RUNS_MAX) return;
  const needed = new Set<string>();
  for (const job of postponed.flatMap((jobs) => [...jobs.from()]))
    needed.add(ownFailureId(publicIdOf(state, job.number), requestKeyOf(job)));
  for (const run of state.runs.values())
    if (!isComplete(run)) for (const id of failureIdsOf(state, run)) needed.add(id);
  const { rows } = state.tables.startedJobs;
  for (const key of rows.keys())
    if (!needed.has(key.slice(0, -1)) && rows.delete(key))
      state.sharedRevision = state.appliedIndex;
}
