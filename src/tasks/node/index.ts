/** What `skein/tasks` is inside a bundle. It travels with the tasks, so any node can run them. */
import type { ModuleContext } from '../../ports/module-function.ts';
import { taskBuilder, type TaskDefinition } from '../definition.ts';
import { TASK_VARIABLE } from '../names.ts';
import type { TaskBuilder } from '../types.ts';
import { callTask, type Outputs } from './call.ts';
import type { CommandPlace } from './exec.ts';
import { TASK_HOST, type TaskHost } from '../../ports/task-host.ts';
import { ChildJobs, refuseAfterTask, refuseInTask } from './child-jobs.ts';
import { SkeinError, type ErrorCode } from '../../errors.ts';
import type { ConnectOptions, JobOptions } from '../client/types.ts';

export { RetryLater } from '../retry-later.ts';
export { TaskError } from '../task-error.ts';

const defined = new Map<string, TaskDefinition | 'ambiguous'>();

interface Call {
  readonly idempotencyKey: string;
  readonly host: TaskHost;
  /** Only `connect` creates this, so a bundle without it lacks that code. */
  jobs?: ChildJobs;
}

/** A process runs one call at a time. */
let current: Call | 'loading' | 'idle' = 'loading';

/** In a function's process, both streams lead to the module's log and not to a terminal. */
const place: CommandPlace = {
  directory: '.',
  write: (text, stream) => process[stream].write(text),
};

export function defineTasks(): TaskBuilder {
  return taskBuilder('', {}, (task) =>
    defined.set(task.name, defined.has(task.name) ? 'ambiguous' : task),
  );
}

/** The function of every task's module. */
export async function runSkeinTask(context: ModuleContext): Promise<Outputs> {
  const name = context.env[TASK_VARIABLE]!;
  const task = defined.get(name);
  if (task === 'ambiguous')
    throw new Error(`two tasks in this file and its imports are named "${name}"; rename one`);
  if (task === undefined)
    throw new Error(
      `loading the file did not define task "${name}"; define it at the top level of the file that calls defineTasks`,
    );
  const host = Reflect.get(context, TASK_HOST) as TaskHost;
  const call: Call = { idempotencyKey: context.idempotencyKey, host };
  current = call;
  try {
    return await callTask(task, context, place, host);
  } finally {
    if (call.jobs !== undefined) await call.jobs.end();
    current = 'idle';
  }
}
// This is `REPORTS_ERROR` of the executor, whose file would add to every bundle.
Object.assign(runSkeinTask, { [Symbol.for('skein.reportsError')]: true });

function refuseToRun(): never {
  if (current !== 'loading') refuseInTask();
  throw new Error(
    'a file of tasks is also loaded on the nodes, where it cannot start runs; start them from another file, or inside `if (import.meta.main)`',
  );
}

export { refuseToRun as runLocally };

function currentJobs(): ChildJobs {
  if (current === 'loading') refuseToRun();
  if (current === 'idle') refuseAfterTask();
  const { idempotencyKey, host } = current;
  return (current.jobs ??= new ChildJobs(idempotencyKey, async (job) => {
    const reply = await host.startJob(job);
    if ('runId' in reply) return reply.runId;
    throw new SkeinError(reply.code as ErrorCode, reply.message);
  }));
}

/** A file may create its client at the top level, as long as it does not use it there. */
export function connect(options: ConnectOptions = {}): object {
  const trigger = (name: string, input?: unknown, jobOptions?: JobOptions): Promise<object> =>
    currentJobs().trigger(options, name, input, jobOptions);
  return new Proxy(
    {},
    {
      get(_, member) {
        if (typeof member === 'symbol') return () => {};
        if (member === 'then') return undefined;
        return member === 'trigger' ? trigger : refuseToRun;
      },
    },
  );
}
