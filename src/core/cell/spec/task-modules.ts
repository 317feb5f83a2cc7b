/** Recognises the modules that `skein/tasks` compiles. See src/tasks/README.md. */
import type { ModuleSpec } from './types.ts';

/** A module that `uses` this name runs a task. A generated entry exports it, not the user's file. */
export const TASK_EXPORT = 'runSkeinTask';

/** The environment variable with the name of the task that a module runs. */
export const TASK_VARIABLE = '_SKEIN_TASK';

/** The environment variable with the names of errors in a task's `retry.never`, joined by commas. */
export const FINAL_ERRORS_VARIABLE = '_SKEIN_FINAL_ERRORS';

/** The key in `inputs` of an input that is too large for a text parameter. */
export const INPUT_FILE = '_SKEIN_INPUT';

/** The output value in which a task that has thrown `RetryLater` reports its delay, in ms. */
export const POSTPONED_OUTPUT = 'skein-postponed';

export function isTaskModule({ action }: ModuleSpec): boolean {
  return action.type === 'bundle' && action.export === TASK_EXPORT;
}

export function namesFinalErrors(module: ModuleSpec): boolean {
  return isTaskModule(module) && Object.hasOwn(module.env, FINAL_ERRORS_VARIABLE);
}
