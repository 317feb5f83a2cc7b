/** Tells the triggers of tasks from those of pipelines. */
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import { submittedTaskOf } from '../spec/submitted-task.ts';
import { TASK_EXPORT } from '../spec/task-modules.ts';
import type { CellState } from '../state/state.ts';
import type { Version } from '../tables/table.ts';
import { triggerValueOf } from './rows.ts';
import { decodeStoredRun } from './stored-run.ts';

type Task = ReturnType<typeof submittedTaskOf>;

const taskOfVersion = new WeakMap<Version, { readonly task: Task }>();

/** Returns the name of the task that a trigger starts, or undefined if it starts a pipeline. */
export function deployedTaskOf(state: CellState, trigger: string): string | undefined {
  return deployedModuleOf(state, trigger)?.name;
}

/** Returns the module that runs that task. */
export function deployedModuleOf(state: CellState, trigger: string): Task {
  for (const { versions } of state.tables.triggers.rows.get(trigger) ?? []) {
    const { task } = getOrCreate(taskOfVersion, versions[0], () => {
      const stored = triggerValueOf(versions[0]).spec;
      // The search saves decoding the runs of pipelines, which may be large.
      const spec = stored.includes(TASK_EXPORT) ? decodeStoredRun(stored) : undefined;
      return { task: spec && submittedTaskOf(spec) };
    });
    if (task !== undefined) return task;
  }
  return undefined;
}
