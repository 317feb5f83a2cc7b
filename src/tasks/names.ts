/** The names by which the modules of tasks, their bundles and clients exchange data. */

export { INPUT_FILE, TASK_VARIABLE } from '../core/cell/spec/task-modules.ts';

/** The parameter with the run's input. */
export const INPUT_PARAM = 'input';
/** The environment variable with the module's `Mode`. */
export const MODE_VARIABLE = '_SKEIN_TASK_MODE';
/** The output with a task's result, or with the verdict of its condition. */
export const RESULT_OUTPUT = 'value';
/** The property of a `RetryLater` with its delay. A program may load several copies of that class. */
export const POSTPONED_MS = Symbol.for('skein.postponedMs');

/**
 * What a module returns instead of just the task's result.
 * - `condition`: the verdict of its `if`.
 * - `elements`: the result as a list of texts, for a `foreach`.
 * - `both`: that list and the result. An item does not receive the list that it iterates over.
 */
export type Mode = 'condition' | 'elements' | 'both';
