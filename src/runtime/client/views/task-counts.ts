/** Counts the jobs of each task, for `skein status`, the web UI and Prometheus. */
import {
  pauseOfTask,
  queueNameOf,
  taskOfJob,
} from '../../../core/cell/state/scheduling/task-queues.ts';
import { isRunFinal, type CellState, type Writable } from '../../../core/cell/state/state.ts';
import { isDelayed } from '../../../core/cell/waits/status.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import type { PipelineCounts, QueueCounts, TaskCounts } from '../../api.ts';
import { mayBeJob, stateOfRun } from './run-state.ts';
import { deployedTaskOf } from '../../../core/cell/occasions/deployed-task.ts';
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
  const retrying = new Map<string, number>();
  for (const run of state.runs.values()) {
    if (isRunFinal(run.phase)) continue;
    const task = taskOfJob(run);
    let isExecuting = run.phase !== 'queued';
    if (task !== undefined) {
      const counts = taskNamed(task, run.spec.name);
      const jobState = stateOfRun(state, run, now);
      if (jobState === 'executing' || jobState === 'ready' || jobState === 'delayed')
        counts[jobState] += 1;
      isExecuting = jobState === 'executing';
      if (jobState === 'delayed' && !isDelayed(run))
        retrying.set(task, (retrying.get(task) ?? 0) + 1);
    }
    pipelineNamed(run.spec.name)[isExecuting ? 'executing' : 'pending'] += 1;
  }
  let due = 0;
  for (const { run, count, isDue } of jobSamples(state, { now, wall })) {
    taskNamed(queueNameOf(run.spec), run.spec.name)[isDue ? 'ready' : 'delayed'] += count;
    pipelineNamed(run.spec.name).pending += count;
    if (isDue) due += count;
  }
  for (const run of state.finished.values()) {
    const task = run.phase === 'failed' ? tasks.get(queueNameOf(run.spec)) : undefined;
    if (task !== undefined && mayBeJob(run) && stateOfRun(state, run, now) === 'failed')
      task.failed += 1;
  }
  const sorted = [...tasks.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  return {
    tasks: sorted,
    pipelines: [...pipelines.values()],
    load: backlogLoad(state.backlog),
    warnings: jobWarnings(state, { tasks: sorted, retrying, due }, now),
  };
}
