/** The command `cancelJobs`, which cancels the waiting jobs of a task, some thousands at a time. */
import { runRules } from '../requests/runs.ts';
import { unknownTask } from '../task-pause.ts';
import type { CommandOf } from '../../spec/commands.ts';
import { ok, rejected, type Applied } from '../../spec/reply.ts';
import type { CellEvent } from '../../spec/types.ts';
import { isWanted } from '../../state/requests/duplicates.ts';
import { queuedCount } from '../../state/scheduling/queued-ahead.ts';
import { taskOfJob } from '../../state/scheduling/task-queues.ts';
import { countOf, type CellState, type RunRecord } from '../../state/state.ts';
import type { StoredJob } from '../../state/backlog/lane.ts';
import { requestKeyOf } from '../../state/backlog/backlog.ts';
import { hasSeen } from '../../state/backlog/seen.ts';
import { originsOf } from '../../state/lineage/lineage.ts';
import { dropJob } from './drop.ts';
import { promoteRequest } from './promote.ts';
import { KEEP_KEYS_DEFAULT_MS } from '../../../../records/automation/trigger-limits.ts';
import { mutant } from '../../../lib/mutants.ts';
import { supports } from '../../spec/level.ts';
import { REASON_LENGTH_MAX } from '../../spec/limits.ts';
import { runIdOf } from '../../spec/run-id.ts';
import { keyDigestOf, type JobCancel } from '../../state/backlog/kept-keys.ts';
import { clip } from '../../state/mutate.ts';
import { isGeneratedKey } from '../../state/requests/key-eviction.ts';

/** Each of these takes about 10 ms to apply. */
const STORED_PER_ENTRY = 4096;
const RUNS_PER_ENTRY = 128;

/** The jobs of a task that were accepted up to a log time. */
export type JobSelection = Pick<CommandOf<'cancelJobs'>, 'task' | 'acceptedBy'>;

export function cancelJobs(state: CellState, command: CommandOf<'cancelJobs'>): Applied {
  const { task, reason, now } = command;
  // The task of a removed trigger is no longer known once its last job has gone.
  const problem = command.audit && unknownTask(state, task, 'skein runs cancel');
  if (problem !== undefined) return rejected('REQUEST_INVALID', problem);
  const events: CellEvent[] = [];
  if (command.acceptedBy === 0) return { reply: ok, events };
  const stored = storedJobsOf(state, command, STORED_PER_ENTRY);
  const { dropped = [], promoted = [] } = Object.groupBy(stored, (job) =>
    needsCancelledRun(state, job) ? 'promoted' : 'dropped',
  );
  const cancel = { task, reason: clip(reason, REASON_LENGTH_MAX), at: state.now };
  for (const job of dropped) {
    if (supports(state.level, 'keysKeptByDefault')) keepCancelled(state, job, cancel);
    dropJob(state, job, 'cancelled', events);
  }
  for (const job of promoted.slice(0, RUNS_PER_ENTRY))
    promoteRequest(state, requestKeyOf(job), events);
  // The runs go last, because the leader would refill their window from the stored jobs.
  const runs =
    dropped.length < STORED_PER_ENTRY ? waitingRunsOf(state, command).slice(0, RUNS_PER_ENTRY) : [];
  for (const { number: run } of runs)
    events.push(...runRules.cancel(state, { type: 'cancel', now, run, reason }).events);
  if (!supports(state.level, 'queuedJobsSpared')) return { reply: ok, events };
  return { reply: { type: 'cancelled', count: dropped.length + runs.length }, events };
}

/** Keeps a job's key and IDs for as long as its cancelled run would stay by default. */
export function keepCancelled(state: CellState, job: StoredJob, cancel: JobCancel): void {
  if (mutant(state.hooks, 'cancelled-key-forgotten')) return;
  const requestKey = requestKeyOf(job);
  const [until, addedAt] = [state.now + KEEP_KEYS_DEFAULT_MS, state.appliedIndex];
  for (const [position, { cell, number }] of originsOf(state, job.number).entries()) {
    // The table has one entry for a key, so each alias of the job gets a key of its own.
    const isAlias = position > 0;
    const digest = keyDigestOf(isAlias ? `alias ${runIdOf(cell, number)}` : requestKey);
    const keyClass = isAlias || isGeneratedKey(job.occasion) ? 'generated' : 'default';
    state.backlog.keep({ digest, until, addedAt, cell, number, keyClass, cancel });
  }
}

/** Whether a merge could bring a job back unless its run says that it was cancelled. */
export function needsCancelledRun(state: CellState, { number }: StoredJob): boolean {
  if (state.lineage.divergedCells.size === 0) return false;
  return originsOf(state, number).some((home) => !hasSeen(state, home));
}

/** Counts what `cancelJobs` has left to cancel. It visits only the stored jobs that are too new. */
export function countWaitingJobs(state: CellState, selection: JobSelection): number {
  let count = waitingRunsOf(state, selection).length;
  for (const { jobs, template } of state.backlog.lanes.values())
    if (template.name === selection.task) count += jobs.size;
  // An imported job may be out of order. It is then counted, and `hasWaitingJobs` has the last word.
  for (const { at, lane } of state.backlog.jobs.backwards()) {
    if (at <= selection.acceptedBy) break;
    if (lane.template.name === selection.task) count--;
  }
  return count;
}

export function hasWaitingJobs(state: CellState, selection: JobSelection): boolean {
  return storedJobsOf(state, selection, 1).length + waitingRunsOf(state, selection).length > 0;
}

function storedJobsOf(
  { backlog }: CellState,
  { task, acceptedBy }: JobSelection,
  countMax: number,
): StoredJob[] {
  const found: StoredJob[] = [];
  for (const { jobs, template } of backlog.lanes.values())
    for (const job of template.name === task ? jobs.from() : [])
      if (job.at <= acceptedBy && found.push(job) === countMax) return found;
  return found;
}

function waitingRunsOf(state: CellState, selection: JobSelection): RunRecord[] {
  const runs = unstartedRunsOf(state, selection);
  const sparesQueued = supports(state.level, 'queuedJobsSpared');
  return sparesQueued ? runs.filter((run) => countOf(run, 'claimed') === 0) : runs;
}

/** Returns the jobs that are not executing as far as the log knows, apart from the stored ones. */
export function unstartedRunsOf(
  { runs }: CellState,
  { task, acceptedBy }: JobSelection,
): RunRecord[] {
  return [...runs.values()].filter(
    (run) =>
      isWanted(run) &&
      run.submittedAt <= acceptedBy &&
      countOf(run, 'claimed') === queuedCount(run) &&
      taskOfJob(run) === task,
  );
}
