/**
 * The error of a run that failed or was cancelled. Its `cause` is the error that the task threw,
 * without connections and nested objects named `request`, `response`, `config`, `options` or
 * `headers`, which can hold credentials.
 */
export class TaskError extends Error {
  override name = 'TaskError';
  /** The ID of the run. */
  readonly runId: string;
  /** The name of the task that failed, if one did. */
  readonly task: string | undefined;
  /** The position of the element or of the map's input that failed. */
  readonly index: number | undefined;
  /** The module that failed, as `skein logs` accepts it, such as `resize[3]`. */
  readonly module: string | undefined;
  /** The error code, such as `MODULE_THREW` or `MODULE_TIMEOUT`. */
  readonly code: string;

  constructor(
    message: string,
    details: {
      runId: string;
      task?: string | undefined;
      index?: number | undefined;
      module?: string | undefined;
      code: string;
      cause?: unknown;
    },
  ) {
    super(message, details.cause === undefined ? {} : { cause: details.cause });
    this.runId = details.runId;
    // The module of a condition is named `TASK:if`.
    this.task = details.task?.replace(/:if$/, '');
    this.index = details.index;
    this.module = details.module;
    this.code = details.code;
  }
}
