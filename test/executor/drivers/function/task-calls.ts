/** Builds calls of tasks from the text of a bundle. */
import { TASK_EXPORT } from '../../../../src/core/cell/spec/task-modules.ts';
import type { Execution } from '../../../../src/ports/executor.ts';
import { TASK_VARIABLE } from '../../../../src/tasks/names.ts';
import { bundled, type ExecutionOptions } from '../../harness.ts';

/** @param source Code that defines `tasks`, an object of functions. Each result gains a `pid`. */
export function taskCall(source: string, name: string, options: ExecutionOptions = {}): Execution {
  const entry = `export async function ${TASK_EXPORT}(context) {
    context.log(process.pid);
    return { pid: process.pid, value: (await tasks[context.env.${TASK_VARIABLE}](context)) ?? null };
  }`;
  const env = { ...options.spec?.env, [TASK_VARIABLE]: name };
  return bundled(`${source}\n${entry}`, TASK_EXPORT, {
    ...options,
    runName: name,
    spec: { ...options.spec, env },
  });
}
