/**
 * The failed jobs of deployed tasks, which stay until they are repaired or deleted, or an explicit
 * retention ends. They count against a budget of their own. See src/core/cell/backlog/DESIGN.md.
 */
import {
  FAILED_JOBS_BYTES_MAX,
  FAILED_JOBS_MAX,
} from '../../../records/automation/trigger-limits.ts';
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import { mutant } from '../../lib/mutants.ts';
import { isRepaired } from '../state/requests/repairs.ts';
import { queueNameOf } from '../state/scheduling/task-queues.ts';
import type { CellState, RunRecord } from '../state/state.ts';
import { weightOf } from './load.ts';

/** The size that is assumed for the record of one module, with its error. */
const MODULE_BYTES = 1024;
/** A task's share is this multiple of the free budget, so one task alone can use two thirds. */
const SHARE_OF_FREE = 2;
/** A task has this fraction of the budget, whatever the other tasks use. */
const SHARE_MIN = 0.001;
/** A count of the shares is reused for 1 ms for each this many failed jobs, as it visits them all. */
const JOBS_PER_REUSED_MS = 10;

/** Whether a run is a failed job that no rerun has repaired. */
export function awaitsRepair(state: CellState, run: RunRecord): boolean {
  if (run.spec.isFailedJob !== true || run.phase !== 'failed') return false;
  if (mutant(state.hooks, 'failed-job-expires')) return false;
  return !isRepaired(state, run);
}

/** Returns the failed jobs that stay. Of the failed repairs of one job, that is only the latest. */
export function retainedFailures(state: CellState): Set<RunRecord> {
  const retained = new Set<RunRecord>();
  const latestRepairs = new Map<string, RunRecord>();
  for (const run of state.failedJobs.values()) {
    if (!awaitsRepair(state, run)) continue;
    const { repairs } = run.spec;
    if (repairs === undefined) retained.add(run);
    else if (isLater(run, latestRepairs.get(repairs))) latestRepairs.set(repairs, run);
  }
  for (const run of latestRepairs.values()) retained.add(run);
  return retained;
}

function isLater(run: RunRecord, other: RunRecord | undefined): boolean {
  return (
    other === undefined || (run.finishedAt - other.finishedAt || run.number - other.number) > 0
  );
}

interface Shares {
  readonly countedAt: number;
  readonly byTask: ReadonlyMap<string, number>;
}

const counted = new WeakMap<CellState, Shares>();

/**
 * Returns how full a task's share of the budget is. It is 1 at the limit. The result may be a few
 * seconds old, so the reducer must not use it.
 * @param now The current time on the log's clock.
 */
export function failureLoadOf(state: CellState, task: string, now: number): number {
  let shares = counted.get(state);
  const reusedMs = state.failedJobs.size / JOBS_PER_REUSED_MS;
  if (shares === undefined || Math.abs(now - shares.countedAt) >= reusedMs) {
    shares = { countedAt: now, byTask: loadsByTask(state) };
    counted.set(state, shares);
  }
  return shares.byTask.get(task) ?? 0;
}

function loadsByTask(state: CellState): Map<string, number> {
  const byTask = new Map<string, { jobs: number; repairs: number; bytes: number }>();
  for (const run of retainedFailures(state)) {
    const own = getOrCreate(byTask, queueNameOf(run.spec), () => ({
      jobs: 0,
      repairs: 0,
      bytes: 0,
    }));
    own[run.spec.repairs === undefined ? 'jobs' : 'repairs']++;
    own.bytes += bytesOf(run);
  }
  // A job whose repair has failed too counts once, or trying a repair could stop its task.
  const used = Array.from(byTask, ([task, { jobs, repairs, bytes }]) => ({
    task,
    fraction: Math.max(Math.max(jobs, repairs) / FAILED_JOBS_MAX, bytes / FAILED_JOBS_BYTES_MAX),
  }));
  const free = used.reduce((left, { fraction }) => left - fraction, 1);
  return new Map(used.map(({ task, fraction }) => [task, fraction / shareOf(free)]));
}

function shareOf(free: number): number {
  return Math.max(SHARE_MIN, SHARE_OF_FREE * free);
}

function bytesOf(run: RunRecord): number {
  return (run.source?.length ?? 0) + weightOf(run, 'bytes') + MODULE_BYTES * run.modules.length;
}
