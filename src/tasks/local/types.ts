/** The public types of `runLocally`. Their comments become docs/reference/tasks.md. */
import type { JobOptions } from '../client/types.ts';

/** The last argument of `runLocally`. */
export interface LocalOptions {
  /** Results by task name. These tasks do not run, nor do those that only they need. */
  readonly results?: Readonly<Record<string, unknown>>;
  /** The directory that receives the task's `outputs`. By default they are deleted. */
  readonly out?: string;
  /** Cancels the run. It becomes the `signal` of each task. */
  readonly signal?: AbortSignal;
  /**
   * Receives each job that a task starts with `trigger`, once even if that task is retried. The job
   * does not run, unless this function forwards it to a cluster. Without this option, `trigger`
   * throws.
   */
  readonly onTrigger?: (job: TriggeredJob) => unknown;
}

/** The argument of `onTrigger`. */
export interface TriggeredJob {
  /** The name of the trigger. */
  readonly name: string;
  /** A copy of the job's input. */
  readonly input: unknown;
  /** The options that were passed to `trigger`. */
  readonly options: JobOptions;
}
