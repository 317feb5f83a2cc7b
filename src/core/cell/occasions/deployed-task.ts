/** Tells the triggers of tasks from those of pipelines. */
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import { submittedTaskOf } from '../spec/submitted-task.ts';
import { TASK_EXPORT } from '../spec/task-modules.ts';
import type { CellState } from '../state/state.ts';
import type { Version } from '../tables/table.ts';
import { triggerValueOf } from './rows.ts';
import { decodeStoredRun } from './stored-run.ts';

const taskOfVersion = new WeakMap<Version, { readonly name: string | undefined }>();

/** Returns the name of the task that a trigger starts, or undefined if it starts a pipeline. */
export function deployedTaskOf(state: CellState, trigger: string): string | undefined {
  for (const { versions } of state.tables.triggers.rows.get(trigger) ?? []) {
    const { name } = getOrCreate(taskOfVersion, versions[0], () => {
      const stored = triggerValueOf(versions[0]).spec;
      // The search saves decoding the runs of pipelines, which may be large.
      const spec = stored.includes(TASK_EXPORT) ? decodeStoredRun(stored) : undefined;
      return { name: spec && submittedTaskOf(spec)?.name };
    });
    if (name !== undefined) return name;
  }
  return undefined;
}
