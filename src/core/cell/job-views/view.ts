/** Finds stored jobs for reads, which get a temporary run. */
import type { RunNumber } from '../../lib/ids.ts';
import { advanceWaits } from '../answers/advance.ts';
import { runOfJob } from '../backlog/job-run.ts';
import type { StoredJob } from '../state/backlog/lane.ts';
import { findRun, findStoredJob, isLatest, storedJobsWithPrefix } from '../state/accessors.ts';
import { createCell, type CellState, type RunRecord } from '../state/state.ts';

/** Returns the run of a stored job as users see it. The delay of a job that is due has ended. */
export function viewOfJob(
  state: CellState,
  job: StoredJob,
  isDue = state.now - job.at >= job.delayMs,
): RunRecord {
  const run = runOfJob(state, job);
  const { hasDelay, isPostponed } = job.lane.template;
  if (!isDue || !hasDelay || isPostponed) return run;
  const now = job.at + job.delayMs;
  const scratch = Object.assign(createCell(state.hooks), { level: state.level, now });
  scratch.runs.set(run.number, run);
  advanceWaits(scratch, { type: 'waits', now, runs: [run.number], agreedWall: job.dueAt });
  return run;
}

/** Like `state.runs.get`, but also for a stored job. The result must not be changed. */
export function runOrJob(state: CellState, number: RunNumber): RunRecord | undefined {
  const run = state.runs.get(number);
  const job = run === undefined ? state.backlog.get(number) : undefined;
  return job === undefined ? run : viewOfJob(state, job);
}

/** Like `findRun`, but also for a stored job. The result must not be changed. */
export function findRunOrJob(state: CellState, text: string): RunRecord | undefined {
  const exact = findStoredJob(state, text);
  if (exact !== undefined) return viewOfJob(state, exact);
  const run = findRun(state, text);
  const newest = state.backlog.jobs.last;
  if (newest === undefined) return run;
  if (isLatest(text)) return newest.number > (run?.number ?? 0) ? viewOfJob(state, newest) : run;
  const prefix = text.trim().toLowerCase();
  if (prefix.includes('-') || run?.shortId === prefix) return run;
  const [job, another] = storedJobsWithPrefix(state, prefix, 2);
  if (job === undefined) return run;
  const isAmbiguous = [...state.runs.values()].some(({ shortId }) => shortId.startsWith(prefix));
  return isAmbiguous || another !== undefined ? undefined : viewOfJob(state, job);
}
