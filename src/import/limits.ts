/** Limits on imported workflows. */

/**
 * The steps charged against the pipeline's work limit (see `work-limit.ts`) each time an included
 * file or local action is read. The limit therefore allows at most 10,000 reads.
 */
export const STEPS_PER_INCLUDE = 10_000;
/**
 * The fixed number of steps charged against the pipeline's work limit for expanding one script
 * line, workflow step or template. Its text is charged separately.
 */
export const STEPS_PER_EXPANSION = 400;
/**
 * The steps charged against the pipeline's work limit for each character of expanded text. At this
 * rate, the limit allows more text than a pipeline file can hold.
 */
export const STEPS_PER_CHARACTER = 2;

/** The maximum size of a recorded workflow, in bytes. */
export const WORKFLOW_FILE_BYTES_MAX = 256 * 1024 * 1024;
/** The most characters of a recorded workflow in which problems get a line and a column. */
export const LOCATED_LENGTH_MAX = 4 * 1024 * 1024;
/**
 * The maximum number of tasks in a recorded workflow. It equals the limit on modules in a pipeline.
 */
export const WORKFLOW_TASKS_MAX = 100_000;
/** The range of `--scale`, the factor by which recorded run times are multiplied. */
export const SCALE_MIN = 1e-6;
export const SCALE_MAX = 1e6;
/** The maximum number of cores recorded for one task. */
export const TASK_CORES_MAX = 4096;
/** The maximum memory recorded for one task, in bytes. */
export const TASK_MEMORY_BYTES_MAX = 2 ** 50;
