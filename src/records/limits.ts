/**
 * Limits on run specifications. They affect how the log is applied, so changing one requires a new
 * protocol level.
 */

export const MODULES_PER_RUN_MAX = 100_000;
/**
 * Maximum length in characters of the names of runs, modules, environment variables, labels, tools
 * and functions.
 */
export const NAME_LENGTH_MAX = 200;
export const COMMAND_LENGTH_MAX = 64 * 1024;
/** Steps in one module. @limit pipeline */
export const STEPS_PER_MODULE_MAX = 256;
export const ENTRIES_PER_RECORD_MAX = 1_000;
export const ENV_VALUE_LENGTH_MAX = 32 * 1024;
export const RETRY_ATTEMPTS_MAX = 100;
export const RETRY_FACTOR_MAX = 100;
/** Exit codes and error codes in each of `retry.only` and `retry.never`. @limit pipeline */
export const RETRY_ENDS_MAX = 64;
/** Maximum for timeouts, backoffs and declared durations. */
export const DURATION_MS_MAX = 30 * 24 * 3_600_000;
/** The `delay` of a job, or the `duration` of a `wait`. @limit jobs This is 100 years. */
export const DELAY_MS_MAX = 36_525 * 24 * 3_600_000;
/** Stop signals that reach a node and its modules within this time belong to the same stop. */
export const SIGNAL_SPREAD_MS = 150;
/** Time that a module has to exit after SIGTERM, unless it sets `grace`. @limit results */
export const GRACE_MS = 5_000;
/**
 * The `grace` period of a module. @limit pipeline A stopping module keeps its CPU and mutexes for
 * this long, and a leaving node waits for it.
 */
export const GRACE_MS_MAX = 10 * 60_000;
/** The longest time that a module may wait for the node that its `affinity` prefers. */
export const AFFINITY_WAIT_MS_MAX = 10 * 60_000;
/** Services in one module. @limit pipeline */
export const SERVICES_MAX = 8;
/** Words in the `options` of a container, and entries in its `volumes`. @limit pipeline */
export const CONTAINER_WORDS_MAX = 128;
/** Characters in the image, the `options` or one volume of a container. @limit pipeline */
export const CONTAINER_WORD_LENGTH_MAX = 4096;
/** A longer service name is truncated in logs and errors. */
export const SERVICE_NAME_LENGTH_MAX = 200;
export const CPU_PER_MODULE_MAX = 10_000;
/** Names in the `mutex` and `limit` keys of one module. @limit pipeline */
export const LIMITS_PER_MODULE_MAX = 8;
/** Upper bound for concurrency settings: the `max` of a `limit`, and a run's max-parallel. */
export const PARALLEL_MAX = 100_000;
/** Starts that all rate limits remember together. @limit jobs Further ones wait until some expire. */
export const RATE_STARTS_MAX = 500_000;
/** Waiting runs in a `concurrency` group with `queue: max`. @limit pipeline */
export const GROUP_WAITING_MAX = 100;
/** Entries in each of `inputs` and `outputs` of one module. @limit pipeline */
export const FILES_PER_MODULE_MAX = 64;
/** Maximum length of an output pattern, in characters. */
export const PATTERN_LENGTH_MAX = 1_024;
/**
 * Items in one `foreach`. @limit pipeline The same limit applies to the number of file digests in a
 * result.
 */
export const FOREACH_ITEMS_MAX = 100_000;
/** Number of exceptions to the idempotency keys that a repair continues. */
export const CONTINUED_KEYS_MAX = 4 * MODULES_PER_RUN_MAX;
/** Jobs that a failed run remembers having started, at most. @limit jobs */
export const STARTED_JOBS_MAX = 64_000;
/** Stored names, digests and cache keys have another form in a list that is longer than this. */
export const LEGACY_FOREACH_ITEMS_MAX = 10_000;
/** Combinations in one `matrix`. @limit pipeline */
export const MATRIX_COMBINATIONS_MAX = 10_000;
/** Bounds on the interval between two checkpoints of an execution. */
export const CHECKPOINT_EVERY_MS_MIN = 1_000;
export const CHECKPOINT_EVERY_MS_MAX = 24 * 3_600_000;
export const HEDGE_FACTOR_MIN = 1;
export const HEDGE_FACTOR_MAX = 100;
export const MEMORY_BYTES_MAX = 2 ** 50;
/** Maximum length of a source file path as written in the pipeline. */
export const SOURCE_NAME_LENGTH_MAX = 4096;
/** Entries in the `cache` key of one module. @limit pipeline */
export const CACHES_PER_MODULE_MAX = 8;
/** Length of a cache key. @limit pipeline */
export const CACHE_KEY_LENGTH_MAX = 512;
/** Maximum length of a cache key before its expressions are evaluated. */
export const CACHE_KEY_WRITTEN_MAX = 4_096;
/** Entries in the `restore-keys` of one cache. @limit pipeline */
export const RESTORE_KEYS_MAX = 10;
/** Length of an `if` condition. @limit pipeline */
export const CONDITION_LENGTH_MAX = 4_096;
/**
 * The bit mask of all dependency statuses that a condition can refer to
 * (`core/cell/state/conditions.ts`).
 */
export const ALL_STATUSES_MASK = 15;
/** Maximum length of the display name of a `foreach` item. Longer names are truncated. */
export const ITEM_NAME_LENGTH_MAX = 80;
/** A shorter limit on item names, used when the names of a long list would take too much space. */
export const LONG_LIST_NAME_LENGTH_MAX = 32;
/** Maximum total length of the file names in the longest list, with a newline after each. */
export const LISTED_NAMES_LENGTH_MAX = FOREACH_ITEMS_MAX * (LONG_LIST_NAME_LENGTH_MAX + 1);
export const PRIORITY_MIN = 1;
export const PRIORITY_MAX = 10;
/** Length of a module's `description`. @limit pipeline */
export const DESCRIPTION_LENGTH_MAX = 1_000;

/**
 * Number of offline nodes that stay listed. Beyond it, those offline the longest are forgotten.
 * @limit cluster
 */
export const OFFLINE_NODES_MAX = 256;

/**
 * Length of the encoded record of an offline node. A longer one omits the node's labels and hardware.
 */
export const OFFLINE_NODE_LENGTH_MAX = 4096;

/** Receivers of notifications in the cluster. @limit notifications */
export const RECEIVERS_MAX = 100;
/** Receivers of notifications in one pipeline. @limit notifications */
export const RECEIVERS_PER_RUN_MAX = 10;
/** The address of a receiver of notifications. @limit notifications */
export const ADDRESS_LENGTH_MAX = 2000;
/** Undelivered notifications for one receiver. The oldest are dropped. @limit notifications */
export const OWED_PER_RECEIVER_MAX = 500;
/** Undelivered notifications in the cluster. The oldest are dropped. @limit notifications */
export const OWED_MAX = 2000;
/** Each text in a notification, such as the last lines of a log. @limit notifications */
export const NOTIFICATION_TEXT_LENGTH_MAX = 1000;

/** The maximum length of a recorded git branch or tag, which is that of a path. */
export const GIT_NAME_LENGTH_MAX = 4096;
/** The length of `git.message`. A longer commit message is truncated. */
export const GIT_MESSAGE_LENGTH_MAX = 8000;
/** The modules and items that `--skip-unplaceable` can skip in one run. */
export const UNPLACEABLE_MAX = 10_000;
/** The length of the name of such a module or item, and of the reason. */
export const UNPLACEABLE_TEXT_LENGTH_MAX = 400;

/** The length of the list of effects that a rerun remembers of its original. */
export const RERUN_EFFECTS_LENGTH_MAX = 2048;

/** Number of runs in a page of the history. @limit http */
export const HISTORY_PAGE_MAX = 500;
/** The shortest `deadline` of a run. */
export const DEADLINE_MS_MIN = 1000;
/** The longest `deadline` of a run. */
export const DEADLINE_MS_MAX = 365 * 86_400_000;
/** Retention time of a finished run, at least. @limit retention */
export const RUN_AGE_MIN_MS = 10 * 60_000;
/** Retention time of a finished run, at most. @limit retention */
export const RUN_AGE_MAX_MS = 1000 * 24 * 3_600_000;
/** Value of the retention setting `keep-last`. @limit retention */
export const KEEP_LAST_MAX = 1000;
/** Value of the retention setting `max-runs`. @limit retention */
export const MAX_RUNS_MAX = 10_000;
/** Number of runs kept with `skein runs keep`. @limit retention */
export const KEPT_RUNS_MAX = 1000;
/** The number of triggers and pipelines for which an overridden retention is remembered. */
export const RETENTION_OVERRIDES_MAX = 100;
/** The number of modules for which the expiry of cached results is remembered. */
export const EXPIRED_RESULTS_MAX = 2000;

/** The number of shares of one node. */
export const SHARES_MAX = 16;
/** The length of the path at which a node has a share. */
export const SHARE_ROOT_LENGTH_MAX = 255;

/** The warnings about its tables that a triggered run stores. */
export const TABLE_WARNINGS_MAX = 10;
/** The characters of each of those warnings. */
export const TABLE_WARNING_LENGTH_MAX = 1000;

/** A node looks at this many paths of a command before an item of `skein exec` on a share starts. */
export const SHARE_RESULTS_MAX = 64;
