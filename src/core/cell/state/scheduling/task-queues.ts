/**
 * Each task has a queue of its own, which can be counted and paused. The queue is named after the
 * task's trigger, or after the task itself for jobs that are submitted without one.
 */
import { mutant } from '../../../lib/mutants.ts';
import { submittedTaskOf } from '../../spec/submitted-task.ts';
import type { RunSpec } from '../../spec/types.ts';
import { decodeValue } from '../../tables/values.ts';
import type { CellState, Pause, RunRecord } from '../state.ts';

/** Returns the name of the queue that a run is in, provided that it is a job. */
export function queueNameOf({ trigger, name }: RunSpec): string {
  return trigger?.name ?? name;
}

/** Returns the task of an unfinished job. The summary of a finished run does not show it. */
export function taskOfJob({ spec }: RunRecord): string | undefined {
  return submittedTaskOf(spec) === undefined ? undefined : queueNameOf(spec);
}

/** Returns why and since when a task is paused, or null if it is not. */
export function pauseOfTask(state: CellState, task: string): Pause | null {
  const row = state.tables.taskPauses.rows.get(task)?.[0];
  if (row === undefined) return null;
  return { ...decodeValue('taskPauses', row.versions[0].value)!, at: row.at };
}

/** Whether no job of the task with this name may start. */
export function isTaskPaused(state: CellState, task: string): boolean {
  return state.tables.taskPauses.rows.has(task) && !mutant(state.hooks, 'task-pause-ignored');
}

/** Whether an unfinished run is a job of a paused task. */
export function hasPausedTask(state: CellState, run: RunRecord): boolean {
  return isTaskPaused(state, queueNameOf(run.spec)) && taskOfJob(run) !== undefined;
}
