/** Answers the requests with which one execution of a task starts jobs. */
import { errorMessage, isSkeinError, SkeinError } from '../../../errors.ts';
import {
  CHILD_JOBS_AT_ONCE_MAX,
  type ChildJobReply,
  type StartChildJob,
} from '../../../ports/task-host.ts';
import type { Json } from '../../../records/json.ts';
import { secretInValue } from '../../shared/secret-in-value.ts';
import type { Task } from '../driver.ts';

export function childJobHandler(
  { execution, mask }: Task,
  start: StartChildJob = refuseWithoutCluster,
): (body: string, hasEnded: () => boolean) => Promise<ChildJobReply> {
  let inProgress = 0;
  return async (body, hasEnded) => {
    inProgress++;
    try {
      if (inProgress > CHILD_JOBS_AT_ONCE_MAX)
        throw new SkeinError(
          'LIMIT_EXCEEDED',
          `a task may start ${CHILD_JOBS_AT_ONCE_MAX} jobs at once`,
        );
      const job = JSON.parse(body) as Json;
      const secrets = execution.secrets && mask();
      const secret = secrets && secretInValue(job, secrets);
      if (secret !== undefined)
        throw new SkeinError(
          'REQUEST_INVALID',
          `the job contains the secret ${secret}; inputs and options are stored and shown, so name the secret in the task that needs it instead`,
        );
      return { runId: await start(execution.runId, job, hasEnded) };
    } catch (error) {
      if (!isSkeinError(error)) return { code: 'REQUEST_INVALID', message: errorMessage(error) };
      const { hint } = error.data;
      const message = typeof hint === 'string' ? `${error.message}\n${hint}` : error.message;
      return { code: error.code, message: message.trimEnd() };
    } finally {
      inProgress--;
    }
  };
}

function refuseWithoutCluster(): never {
  throw new SkeinError(
    'REQUEST_INVALID',
    'this task runs outside a cluster, so it cannot start jobs; test it with `runLocally` and `onTrigger`',
  );
}
