/** Pauses and resumes the queue of one task. Its jobs are still accepted, but none is claimed. */
import type { CommandOf } from '../spec/commands.ts';
import { REASON_LENGTH_MAX } from '../spec/limits.ts';
import { rejected, type Applied } from '../spec/reply.ts';
import { clip } from '../state/mutate.ts';
import { taskOfJob } from '../state/scheduling/task-queues.ts';
import { isRunFinal, type CellState } from '../state/state.ts';
import { encodeValue } from '../tables/values.ts';
import { put, remove, writeOf } from './table-rows.ts';
import { deployedTaskOf } from '../occasions/deployed-task.ts';

export function taskPause(state: CellState, command: CommandOf<'taskPause'>): Applied {
  const { task, on, reason } = command;
  const problem = unknownTask(state, task, `skein trigger ${on ? 'pause' : 'resume'}`);
  if (problem !== undefined) return rejected('REQUEST_INVALID', problem);
  const row = { table: 'taskPauses', key: task, row: '', write: writeOf(state, command) };
  if (!on) return remove(state, row);
  const value = encodeValue('taskPauses', { reason: clip(reason, REASON_LENGTH_MAX) });
  return put(state, { ...row, value });
}

/** A misspelled name must not look like a successful pause. */
function isKnownTask(state: CellState, task: string): boolean {
  if (state.tables.taskPauses.rows.has(task) || deployedTaskOf(state, task) !== undefined)
    return true;
  for (const { template } of state.backlog.lanes.values()) if (template.name === task) return true;
  for (const run of state.runs.values())
    if (!isRunFinal(run.phase) && taskOfJob(run) === task) return true;
  return false;
}

/** @param forPipelines The command that does the same for a pipeline. */
export function unknownTask(
  state: CellState,
  name: string,
  forPipelines: string,
): string | undefined {
  if (isKnownTask(state, name)) return undefined;
  return state.tables.triggers.rows.has(name)
    ? `the trigger ${name} starts a pipeline, not a task; use \`${forPipelines}\``
    : `no task named ${JSON.stringify(name)} is deployed or has unfinished jobs; \`skein queue\` lists the tasks`;
}
