/** Passes the jobs that a task starts in `runLocally` to `onTrigger`. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { randomUUID } from 'node:crypto';
import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';
import type { ChildJobs, SendJob } from '../node/child-jobs.ts';
import type { TriggeredJob } from './types.ts';
import { decode } from '../values/decode.ts';

/** The symbol is global, because a program may load several copies of this library. */
const LOCAL_JOBS = Symbol.for('skein.localJobs');
const shared = globalThis as { [LOCAL_JOBS]?: AsyncLocalStorage<ChildJobs> };

/** Returns undefined unless the caller is a task in `runLocally`. */
export function localJobs(): ChildJobs | undefined {
  return shared[LOCAL_JOBS]?.getStore();
}

export function withLocalJobs<T>(jobs: ChildJobs, call: () => Promise<T>): Promise<T> {
  shared[LOCAL_JOBS] ??= new AsyncLocalStorage();
  return shared[LOCAL_JOBS].run(jobs, call).finally(() => jobs.end());
}

/** Like a cluster, the returned function accepts each key of a trigger once. */
export function localJobSender(onTrigger: (job: TriggeredJob) => unknown = refuseJob): SendJob {
  const runIds = new Map<string, Promise<string>>();
  return ({ trigger: name, key }, input, options) => {
    const id = `${key} ${name}`;
    const runId = getOrCreate(runIds, id, async () => {
      const job = { name, input: decode(input, 'input'), options };
      // Outside the task's context, `onTrigger` can forward the job to a cluster.
      await shared[LOCAL_JOBS]!.exit(() => onTrigger(job));
      return randomUUID();
    });
    runId.catch(() => runIds.delete(id));
    return runId;
  };
}

function refuseJob({ name }: TriggeredJob): never {
  throw new Error(
    `the task starts a job of "${name}", but runLocally uses no cluster; pass the option \`onTrigger\` to receive such jobs`,
  );
}
