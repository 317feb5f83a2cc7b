/** What `skein/tasks` is inside a bundle. It travels with the tasks, so any node can run them. */
import type { ModuleContext } from '../../ports/module-function.ts';
import { taskBuilder, type TaskDefinition } from '../definition.ts';
import { TASK_VARIABLE } from '../names.ts';
import type { TaskBuilder } from '../types.ts';
import { callTask, type Outputs } from './call.ts';

export { TaskError } from '../task-error.ts';

const defined = new Map<string, TaskDefinition | 'ambiguous'>();

export function defineTasks(): TaskBuilder {
  return taskBuilder('', {}, (task) =>
    defined.set(task.name, defined.has(task.name) ? 'ambiguous' : task),
  );
}

/** The function of every task's module. */
export function runSkeinTask(context: ModuleContext): Promise<Outputs> {
  const name = context.env[TASK_VARIABLE]!;
  const task = defined.get(name);
  if (task === 'ambiguous')
    throw new Error(`two tasks in this file and its imports are named "${name}"; rename one`);
  if (task === undefined)
    throw new Error(
      `loading the file did not define task "${name}"; define it at the top level of the file that calls defineTasks`,
    );
  // In a function's process, both streams lead to the module's log and not to a terminal.
  return callTask(task, context, {
    directory: '.',
    write: (text, stream) => process[stream].write(text),
  });
}
// This is `REPORTS_ERROR` of the executor, whose file would add to every bundle.
Object.assign(runSkeinTask, { [Symbol.for('skein.reportsError')]: true });

function refuseToRun(): never {
  throw new Error(
    'a file of tasks is also loaded on the nodes, where it cannot start runs; start them from another file, or inside `if (import.meta.main)`',
  );
}

export { refuseToRun as runLocally };

/** A file may create its client at the top level, as long as only the main program uses it. */
export function connect(): object {
  return new Proxy(
    {},
    {
      get: (_, member) =>
        typeof member === 'symbol' ? () => {} : member === 'then' ? undefined : refuseToRun,
    },
  );
}
