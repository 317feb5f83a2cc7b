/** Finds the stored jobs that belong on a page of the history. */
import { storedJobsWithPrefix } from '../../../core/cell/state/accessors.ts';
import { viewOfJob } from '../../../core/cell/job-views/view.ts';
import { LIVE_RUNS_MAX } from '../../../core/cell/spec/limits.ts';
import type { StoredJob } from '../../../core/cell/state/backlog/lane.ts';
import type { CellState, RunRecord } from '../../../core/cell/state/state.ts';
import type { Slice } from '../../../core/lib/slice.ts';
import type { HistoryQuery } from '../../../runtime/api/history.ts';
import { newestJobs } from '../../../runtime/client/views/job-search.ts';
import { historyKeysOf } from '../core/deletions.ts';
import { isAfterCursor, periodOf, runFilterOf } from './retained-page.ts';

/** A page considers at most this many stored jobs, which is as many as could be runs. */
const SEARCHED_JOBS_MAX = LIVE_RUNS_MAX;
/** Building and testing the run of one job costs this many `Slice` steps. */
const JOB_STEPS = 500;

/** Returns the temporary runs of enough matching jobs to fill the page and begin the next. */
export function* matchingJobs(
  state: CellState,
  query: HistoryQuery,
  slice: Slice,
): Generator<undefined, RunRecord[]> {
  const fits = runFilterOf(state, query);
  const found: RunRecord[] = [];
  for (const job of candidatesOf(state, query).sort((a, b) => b.at - a.at)) {
    const submittedAt = Math.floor(job.at);
    // The keys order the runs of one millisecond, so all of those are needed.
    if (submittedAt < Math.floor(found[query.limit]?.submittedAt ?? 0)) break;
    if (slice.spent(JOB_STEPS)) yield undefined;
    if (state.backlog.get(job.number) === undefined) continue;
    const run = viewOfJob(state, job);
    if (fits(run) && isAfterCursor(query, { submittedAt, keys: historyKeysOf(state, run) }))
      found.push(run);
  }
  return found;
}

/** Returns the newest jobs of the page's period that may match, without building their runs. */
function candidatesOf(state: CellState, query: HistoryQuery): StoredJob[] {
  const { backlog } = state;
  const [from, to] = periodOf(query);
  const isInPeriod = ({ at }: StoredJob): boolean => from <= Math.floor(at) && Math.floor(at) <= to;
  // The jobs of a lane differ only in what these two filters read.
  const { run: prefix, find: _find, ...laneFilter } = query;
  if (prefix)
    return storedJobsWithPrefix(state, prefix.toLowerCase(), SEARCHED_JOBS_MAX).filter(isInPeriod);
  const fits = runFilterOf(state, laneFilter);
  const lanes = new Set(
    [...backlog.lanes.values()].filter(({ jobs }) => fits(viewOfJob(state, jobs.first!))),
  );
  if ([...lanes].reduce((sum, { jobs }) => sum + jobs.size, 0) <= SEARCHED_JOBS_MAX)
    return [...lanes].flatMap(({ jobs }) => [...jobs.from()]).filter(isInPeriod);
  return newestJobs(backlog, { lanes, period: [from, to], countMax: SEARCHED_JOBS_MAX });
}
