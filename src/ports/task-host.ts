/**
 * What the process that calls a task offers to the code in `src/tasks/node`. That code travels in
 * bundles, so it may be older or newer than the node: only add to this interface.
 */

/** The key of the `TaskHost` in a function's context. */
export const TASK_HOST = Symbol.for('skein.taskHost');

export interface TaskHost {
  /** Forbids a retry if the call now fails. */
  markFinal(): void;
  /** Makes the failure of the call a postponement. A node of 0.7.0 lacks this. */
  postpone?(delayMs: number): void;
  /** Starts a job with the rights of the calling run's submitter. */
  startJob(job: ChildJob): Promise<ChildJobReply>;
}

/** The number of calls of `startJob` that one execution may have in progress. */
export const CHILD_JOBS_AT_ONCE_MAX = 16;

export interface ChildJob {
  readonly trigger: string;
  readonly key: string;
  /** The body of `POST /api/v1/triggers/{trigger}:run`. */
  readonly body: object;
}

export type ChildJobReply =
  | { readonly runId: string }
  | { readonly code: string; readonly message: string };

/**
 * The node's side of `startJob`. It returns the ID of the job's run.
 * @param job A `ChildJob`, unless user code has forged it.
 * @param hasEnded Whether the calling execution has ended, so that nobody awaits the reply.
 */
export type StartChildJob = (
  parentRunId: string,
  job: unknown,
  hasEnded: () => boolean,
) => Promise<string>;
