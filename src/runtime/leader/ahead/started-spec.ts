import type { Command, RunSpec } from '../../../core/cell/spec/types.ts';
import { isTaskPaused } from '../../../core/cell/state/scheduling/task-queues.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import { hasDelay } from '../../../core/cell/waits/due-time.ts';
import { isBatch } from '../../../core/cell/batches/commands.ts';

/** Returns the run of the task whose trigger has this ID and name. */
export type TaskOf = (trigger: string, name: string) => RunSpec | undefined;

/** Returns the spec of the submitted run or triggered job that a command starts without a delay. */
export function startedSpecOf(
  state: CellState,
  command: Command,
  taskOf: TaskOf,
): RunSpec | undefined {
  if (isBatch(command)) {
    if (command.jobs.every(({ job }) => job.delayMs)) return undefined;
    if (command.type === 'submitJobs') return command.spec;
    return isTaskPaused(state, command.name) ? undefined : taskOf(command.row, command.name);
  }
  if (command.type === 'submit') return hasDelay(command.spec) ? undefined : command.spec;
  if (command.type !== 'fire' || command.job === undefined) return undefined;
  if (command.job.delayMs || isTaskPaused(state, command.name)) return undefined;
  return taskOf(command.row, command.name);
}
