/** Lets a view count the stored jobs by lane, with one run that stands for each group of them. */
import type { CellState, RunRecord } from '../state/state.ts';
import { viewOfJob } from './view.ts';
import { byDueTime, type DueTimes, type Lane, type StoredJob } from '../state/backlog/lane.ts';

/** A run, and the number of unfinished runs and stored jobs that it stands for. */
export interface Counted {
  readonly run: RunRecord;
  readonly count: number;
}

export interface JobSample extends Counted {
  readonly lane: Lane;
  readonly isDue: boolean;
}

const views = new WeakMap<
  StoredJob,
  Pick<JobSample, 'run' | 'isDue'> & { readonly version: object }
>();

/** Returns the earliest due job and the earliest delayed job of each lane. */
export function jobSamples(state: CellState, times: DueTimes): JobSample[] {
  return [...state.backlog.lanes.values()].flatMap((lane) => {
    const { jobs } = lane;
    const due = lane.countDue(times);
    const sample = (job: StoredJob, count: number, isDue: boolean): JobSample => ({
      run: cachedView(state, job, isDue),
      count,
      lane,
      isDue,
    });
    const samples = due === 0 ? [] : [sample(jobs.first!, due, true)];
    if (due === jobs.size) return samples;
    const next = jobs.firstFrom((job) => lane.isDue(job, times))!;
    return [...samples, sample(next, jobs.size - due, false)];
  });
}

/** Returns the runs of the earliest jobs that a sample stands for. */
export function firstRunsOf(state: CellState, sample: JobSample, countMax: number): RunRecord[] {
  const { lane, isDue, count, run } = sample;
  const first = state.backlog.get(run.number)!;
  const runs: RunRecord[] = [];
  for (const job of lane.jobs.from((other) => byDueTime(other, first) < 0)) {
    if (runs.length >= Math.min(count, countMax)) break;
    runs.push(cachedView(state, job, isDue));
  }
  return runs;
}

function cachedView(state: CellState, job: StoredJob, isDue: boolean): RunRecord {
  const known = views.get(job);
  if (known?.isDue === isDue && known.version === job.lane.version) return known.run;
  const run = viewOfJob(state, job, isDue);
  views.set(job, { run, isDue, version: job.lane.version });
  return run;
}
