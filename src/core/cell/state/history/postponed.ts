/** Recognises the executions of a task that have ended with `RetryLater`. */
import type { ModuleRecord } from '../state.ts';

/** The code of such an execution in its module's history. It is not a failure. */
export const POSTPONED_CODE = 'RETRY_LATER';

/** Whether a module waits for the time that its last execution has asked for. */
export function isPostponed({ notBefore, past }: ModuleRecord): boolean {
  return notBefore !== 0 && past.at(-1)?.code === POSTPONED_CODE;
}
