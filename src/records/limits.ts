/** Bounds of what a run is made of. All are part of the log's meaning: a change needs a new level of the cell. */

export const MODULES_PER_RUN_MAX = 100_000;
/** Names of runs, modules, variables, labels, tools, functions, in characters. */
export const NAME_LENGTH_MAX = 200;
export const COMMAND_LENGTH_MAX = 64 * 1024;
export const ENTRIES_PER_RECORD_MAX = 1_000;
export const ENV_VALUE_LENGTH_MAX = 32 * 1024;
export const RETRY_ATTEMPTS_MAX = 100;
export const RETRY_FACTOR_MAX = 100;
/** Exit codes and errors in `only` and in `never` of `retry`. @limit pipeline */
export const RETRY_ENDS_MAX = 64;
/** Timeouts, backoffs, declared durations. */
export const DURATION_MS_MAX = 30 * 24 * 3_600_000;
/** Time that a module has to end after SIGTERM, unless it says `grace`. @limit results */
export const GRACE_MS = 5_000;
/** `grace` of a module. @limit pipeline So long its node, its cpu and its mutexes stay taken when it is stopped, and a node that leaves waits for it. */
export const GRACE_MS_MAX = 10 * 60_000;
export const CPU_PER_MODULE_MAX = 10_000;
/** Names in `mutex` and `limit` of one module. @limit pipeline */
export const LIMITS_PER_MODULE_MAX = 8;
/** The `max` of a limit, and modules of a run at a time. */
export const PARALLEL_MAX = 100_000;
/** Runs of a group that wait, where `concurrency` has `queue: max`. @limit pipeline */
export const GROUP_WAITING_MAX = 100;
/** `inputs` of one module, and `outputs`. @limit pipeline */
export const FILES_PER_MODULE_MAX = 64;
/** Characters of the pattern of an output. */
export const PATTERN_LENGTH_MAX = 1_024;
/** Items of one `foreach`. @limit pipeline One result has digests of as many files. */
export const FOREACH_ITEMS_MAX = 10_000;
/** Between two checkpoints of one execution. */
export const CHECKPOINT_EVERY_MS_MIN = 1_000;
export const CHECKPOINT_EVERY_MS_MAX = 24 * 3_600_000;
export const HEDGE_FACTOR_MIN = 1;
export const HEDGE_FACTOR_MAX = 100;
export const MEMORY_BYTES_MAX = 2 ** 50;
/** Path of a source file as it was written. */
export const SOURCE_NAME_LENGTH_MAX = 4096;
/** Entries of `cache` of one module. @limit pipeline */
export const CACHES_PER_MODULE_MAX = 8;
/** The key of a cache, in characters. @limit pipeline */
export const CACHE_KEY_LENGTH_MAX = 512;
/** The same as it is written, with expressions. */
export const CACHE_KEY_WRITTEN_MAX = 4_096;
/** `restore-keys` of one cache. @limit pipeline */
export const RESTORE_KEYS_MAX = 10;
/** An `if`, in characters. @limit pipeline */
export const CONDITION_LENGTH_MAX = 4_096;
/** All bits of the standings that a condition can name (`core/cell/state/conditions.ts`). */
export const UNDER_ALL = 15;
/** What an item of a list is called, in characters; longer names are cut. */
export const ITEM_NAME_LENGTH_MAX = 80;
/** Of a list with so much to say that no more than this is kept of each. */
export const LONG_LIST_NAME_LENGTH_MAX = 32;
/** Names of the files of one list, in characters, with an end of line behind each. */
export const LISTED_NAMES_LENGTH_MAX = FOREACH_ITEMS_MAX * (LONG_LIST_NAME_LENGTH_MAX + 1);
export const PRIORITY_MIN = 1;
export const PRIORITY_MAX = 10;
/** `description` of a module. @limit pipeline */
export const DESCRIPTION_LENGTH_MAX = 1_000;
