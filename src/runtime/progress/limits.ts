/** Limits for progress reporting. */

/** The interval between a node's progress reports. */
export const PROGRESS_EVERY_MS = 1_000;
/**
 * Reports normally contain only changes. One report in this many contains the progress of all
 * executions.
 */
export const PROGRESS_AGAIN_ROUNDS = 10;
/** The maximum number of executions in one report. The rest go in the next. */
export const PROGRESS_ITEMS_MAX = 1_000;
/** The maximum number of executions whose progress the leader stores. */
export const PROGRESS_KEPT_MAX = 20_000;
/**
 * Runs with more modules than this get no estimated finish time, because the estimate is recomputed
 * for every watcher.
 */
export const ETA_MODULES_MAX = 20_000;
