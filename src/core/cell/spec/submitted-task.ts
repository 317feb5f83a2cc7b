/** Finds the task that a run was submitted for. */
import { isTaskModule } from './task-modules.ts';
import type { ModuleAction, ModuleSpec, RunSpec } from './types.ts';

type TaskModule = ModuleSpec & { readonly action: Extract<ModuleAction, { type: 'bundle' }> };

/** A run of tasks is named after its final one. Returns undefined for any other run. */
export function submittedTaskOf({ name, modules }: RunSpec): TaskModule | undefined {
  return modules.find(
    (module): module is TaskModule => module.name === name && isTaskModule(module),
  );
}
