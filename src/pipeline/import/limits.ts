/** Bounds on workflows that are imported. */

/** The cost of reading an included file or an action once more, in the steps of `work-limit.ts`. It allows 10,000 of them. */
export const STEPS_PER_INCLUDE = 10_000;
/** The cost of writing out one script line, step or template, without its text. */
export const STEPS_PER_EXPANSION = 400;
/** The cost of one character that is written out. It allows more text than a pipeline file can hold. */
export const STEPS_PER_CHARACTER = 2;

/** Bytes of a recorded workflow. */
export const WORKFLOW_FILE_BYTES_MAX = 256 * 1024 * 1024;
/** Tasks of a recorded workflow: as many as a pipeline may have modules. */
export const WORKFLOW_TASKS_MAX = 100_000;
/** Factor on recorded run times. */
export const SCALE_MIN = 1e-6;
export const SCALE_MAX = 1e6;
/** Cpu slots that one task may have recorded. */
export const TASK_CORES_MAX = 4096;
/** Memory that one task may have recorded, bytes. */
export const TASK_MEMORY_BYTES_MAX = 2 ** 50;
