/** Counts the jobs of each task, for `skein status`, the web UI and Prometheus. */
import {
  pauseOfTask,
  queueNameOf,
  taskOfJob,
} from '../../../core/cell/state/scheduling/task-queues.ts';
import {
  countOf,
  isRunFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
  type Writable,
} from '../../../core/cell/state/state.ts';
import {
  elapsesAt,
  isDelay,
  isDelayed,
  openWaitsOf,
  waitsOf,
} from '../../../core/cell/waits/status.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import type { PipelineCounts, QueueCounts, TaskCounts } from '../../api.ts';
import { shownCount } from './views.ts';
import { deployedTaskOf } from '../../../core/cell/occasions/deployed-task.ts';
import { openFailureIdOf } from '../../../core/cell/state/requests/repairs.ts';
import { jobSamples } from '../../../core/cell/job-views/samples.ts';
import { jobWarnings } from './job-warnings.ts';
import { backlogLoad } from '../../../core/cell/rules/backlog/accept.ts';

/**
 * Counts the jobs of the tasks that are deployed, are paused or have unfinished jobs, and the
 * unfinished runs of all pipelines and tasks.
 * @param now The current log time in Unix milliseconds.
 * @param wall The same by the wall clock.
 */
export function queueCounts(state: CellState, now: number, wall = now): QueueCounts {
  const tasks = new Map<string, Writable<TaskCounts>>();
  const pipelines = new Map<string, Writable<PipelineCounts>>();
  const taskNamed = (name: string, pipeline = deployedTaskOf(state, name)): Writable<TaskCounts> =>
    getOrCreate(tasks, name, () => ({
      name,
      pipeline: pipeline ?? name,
      paused: pauseOfTask(state, name),
      executing: 0,
      ready: 0,
      delayed: 0,
      failed: 0,
    }));
  const pipelineNamed = (name: string): Writable<PipelineCounts> =>
    getOrCreate(pipelines, name, () => ({ name, pending: 0, executing: 0 }));

  for (const name of state.tables.triggers.rows.keys())
    if (deployedTaskOf(state, name) !== undefined) taskNamed(name);
  for (const name of state.tables.taskPauses.rows.keys()) taskNamed(name);
  const failed: RunRecord[] = [];
  const retrying = new Map<string, number>();
  for (const run of state.runs.values()) {
    if (run.phase === 'failed') failed.push(run);
    if (isRunFinal(run.phase)) continue;
    const task = taskOfJob(run);
    let isExecuting = run.phase !== 'queued';
    if (task !== undefined) {
      const jobState = stateOfJob(run, now);
      taskNamed(task, run.spec.name)[jobState] += 1;
      isExecuting = jobState === 'executing';
      if (jobState === 'delayed' && !isDelayed(run))
        retrying.set(task, (retrying.get(task) ?? 0) + 1);
    }
    pipelineNamed(run.spec.name)[isExecuting ? 'executing' : 'pending'] += 1;
  }
  let due = 0;
  for (const { run, count, isDue } of jobSamples(state, wall)) {
    taskNamed(queueNameOf(run.spec), run.spec.name)[isDue ? 'ready' : 'delayed'] += count;
    pipelineNamed(run.spec.name).pending += count;
    if (isDue) due += count;
  }
  // A job whose reruns have failed too counts once.
  const counted = new Set<string>();
  for (const run of failed) {
    const task = tasks.get(queueNameOf(run.spec));
    if (task === undefined || !mayBeJob(run)) continue;
    const id = openFailureIdOf(state, run);
    if (id === undefined || counted.has(id)) continue;
    task.failed += 1;
    counted.add(id);
  }
  const sorted = [...tasks.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  return {
    tasks: sorted,
    pipelines: [...pipelines.values()],
    load: backlogLoad(state.backlog),
    warnings: jobWarnings(state, { tasks: sorted, retrying, due }, now),
  };
}

export function stateOfJob(run: RunRecord, now: number): 'executing' | 'ready' | 'delayed' {
  if (shownCount(run, 'claimed') > 0) return 'executing';
  // The leader ends an open delay when it is due, so this node's clock has no say.
  return openWaitsOf(run).some(isDelay) || delayedUntil(run) > now ? 'delayed' : 'ready';
}

/** Returns when a job's `delay` or the backoff before its next attempt ends, or 0 if it has neither. */
export function delayedUntil(run: RunRecord): number {
  if (isDelayed(run)) return elapsesAt(waitsOf(run).find(isDelay)!);
  if (countOf(run, 'ready') === 0 || countOf(run, 'claimed') > 0) return 0;
  const earliest = (time: number, { phase, notBefore }: ModuleRecord): number =>
    phase === 'ready' ? Math.min(time, notBefore) : time;
  return run.modules.reduce(earliest, Infinity);
}

/** A finished job keeps only this sign: it is named after one of its modules. */
function mayBeJob({ spec }: RunRecord): boolean {
  return spec.modules.some(({ name }) => name === spec.name);
}
