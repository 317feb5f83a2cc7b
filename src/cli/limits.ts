/** Limits of the command line. */

/** Size of a `--params-file`. @limit cli */
export const PARAMS_FILE_BYTES_MAX = 4 * 1024 * 1024;
/** The maximum number of nodes that `module explain` lists; `-o json` has all of them. */
export const EXPLAINED_NODES_MAX = 50;
/** Modules that `logs -f RUN` follows concurrently. @limit cli */
export const LOG_STREAMS_MAX = 32;
/**
 * The maximum length of a log line that is prefixed with its module's name. Longer lines are split.
 */
export const LOG_LINE_BYTES_MAX = 64 * 1024;
/**
 * The maximum width to which module names are padded in log prefixes. Longer names are not
 * truncated.
 */
export const LOG_NAME_WIDTH_MAX = 24;
/** The number of lines that `logs --grep` prints without `--limit`. */
export const GREP_MATCHES_DEFAULT = 1000;
/** Lines that `logs --grep` prints. @limit cli */
export const GREP_MATCHES_MAX = 100_000;
/** The characters of a line that `logs --grep` prints. The whole line is searched. */
export const GREP_LINE_LENGTH_MAX = 1000;
/** The maximum number of simulated workers (`pipeline plan --workers`). @limit cli */
export const PLAN_WORKERS_MAX = 10_000;
/** The maximum number of CPU slots per simulated worker (`pipeline plan --slots`). */
export const PLAN_SLOTS_MAX = 4096;
/** The maximum number of modules that `pipeline plan --cluster` lists without `--all`. */
export const PLAN_ROWS_MAX = 50;
/**
 * The number of recent runs that `pipeline plan --cluster` searches for an earlier run of the
 * pipeline.
 */
export const PLAN_RUNS_SEARCHED_MAX = 1000;
/** Number of columns that `runs results` prints as a table or as CSV. @limit results */
export const RESULT_COLUMNS_MAX = 256;
/** Items of one `skein exec`. @limit cli */
export const EXEC_ITEMS_MAX = 100_000;
/** Files in the directory items of one `skein exec`, and in its `--in` with placeholders. @limit cli */
export const EXEC_ITEM_FILES_MAX = 500_000;
/** Unfinished `skein exec` batches that `--resume` remembers for each user. @limit cli */
export const EXEC_BATCHES_KEPT_MAX = 256;
/** Size of one item of `skein exec`. @limit cli */
export const EXEC_ITEM_BYTES_MAX = 4 * 1024;
/** Size of all items of one `skein exec`. @limit cli */
export const EXEC_LIST_BYTES_MAX = 12 * 1024 * 1024;
