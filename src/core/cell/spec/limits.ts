/**
 * The limits that the reducer enforces. They affect how a log is applied, so changing one requires
 * a new protocol version.
 */
export * from '../../../records/limits.ts';
export {
  BACKFILL_PARALLEL_MAX,
  TRIGGER_PATH_LENGTH_MAX,
} from '../../../records/automation/trigger-limits.ts';
export {
  forgeKinds,
  REPOSITORY_POLL_MS_MAX,
  REPOSITORY_POLL_MS_MIN,
} from '../../../records/automation/repository.ts';
export { EXPECT_MAX_MS, EXPECT_MIN_MS } from '../../../records/automation/trigger-problems.ts';
export { DRAINED_NODES_MAX } from '../../../records/tables.ts';

// ── A run ────────────────────────────────────────────────────────────────────────────────────────────────────────
export const NEEDS_PER_MODULE_MAX = 100_000;
export const NEEDS_PER_RUN_MAX = 2_000_000;
/** The total length of all text in a run spec, including bundles. */
export const SPEC_TEXT_LENGTH_MAX = 32 * 1024 * 1024;
/** The length of the digest that identifies one file of a `foreach` list. */
export const DIGEST_BYTES = 16;
/** Number of files in one output. @limit files */
export const FILES_COUNT_MAX = 100_000;
/** Total size of the files in one output. @limit files */
export const FILES_BYTES_MAX = 2 ** 50;
export const CID_LENGTH_MAX = 100;

// ── Results ──────────────────────────────────────────────────────────────────────────────────────────────────────
/** Size of one output value, as JSON. @limit results */
export const VALUE_BYTES_MAX = 1024 * 1024;
/** Total size of the output values of one module. @limit results */
export const VALUES_PER_MODULE_BYTES_MAX = 1536 * 1024;
/** Total size of the output values of one run. @limit results */
export const VALUES_PER_RUN_BYTES_MAX = 64 * 1024 * 1024;
/** The maximum number of failure messages that a module receives about each of its dependencies. */
export const NEED_FAILURES_MAX = 50;
export const TAIL_LENGTH_MAX = 2 * 1024;
/** The number of failures that a run's table includes with their log tails. */
export const FAILURES_SHOWN_MAX = 50;
/** Beyond this, the log tails of a live run are packed. */
export const TAILS_PER_RUN_LENGTH_MAX = 16 * 1024 * 1024;
export const ERROR_CODE_LENGTH_MAX = 64;
export const ERROR_MESSAGE_LENGTH_MAX = 1_024;
export const NOTE_LENGTH_MAX = 240;
export const REASON_LENGTH_MAX = 240;
/** Number of nodes lost while running a module before it fails with `POISON`. @limit results */
export const LOSSES_MAX = 3;
/** The delay before a module that a node declined can be claimed again. */
export const DECLINED_WAIT_MS = 250;
/**
 * After this many executions have ended in NODE_EXHAUSTED, the failure is attributed to the module
 * instead of the nodes.
 */
export const EXHAUSTED_MAX = 4;
/** Number of short modules that can wait in a node's queue, for each of its slots. */
export const QUEUED_PER_SLOT_MAX = 128;
/** The same at protocol level 10. */
export const LEGACY_QUEUED_PER_SLOT_MAX = 16;
/** Number of earlier executions per module whose logs are kept. @limit results */
export const EARLIER_EXECUTIONS_MAX = 8;
/** The number of earlier executions per module whose start and end times are kept. */
export const PAST_EXECUTIONS_MAX = 8;
/** The maximum number of nodes recorded as storing a module's files. */
export const HOLDERS_MAX = 8;
/** The number of nodes that a result may list as unable to store a copy. */
export const UNABLE_MAX = 64;
/**
 * The maximum generation of a module. If all copies of its outputs are lost this many times, its
 * run fails.
 */
export const GENERATIONS_MAX = 8;
/**
 * The delay before a module whose input was unavailable is claimed again. It gives the leader time
 * to find or rebuild the input.
 */
export const INPUT_MISSED_WAIT_MS = 2_000;
/** A module fails after its inputs have been unavailable this many times. */
export const INPUTS_MISSED_MAX = 20;
/** The number of earlier fences per module for which a late result is still accepted. */
export const EARLIER_CLAIMS_MAX = 16;

// ── A cell ───────────────────────────────────────────────────────────────────────────────────────────────────────
/** Number of unfinished runs. @limit cluster */
export const LIVE_RUNS_MAX = 10_000;
/** Total number of modules in unfinished runs. @limit cluster */
export const LIVE_MODULES_MAX = 500_000;
/** Number of finished runs retained. @limit retention */
export const FINISHED_RUNS_MAX = 10_000;
/** Total number of modules in finished runs, including `foreach` items. @limit retention */
export const FINISHED_MODULES_MAX = 300_000;
/** Total size of the output values and log tails that finished runs keep in memory. @limit retention */
export const FINISHED_BYTES_MAX = 128 * 1024 * 1024;
/** Default retention time of a finished run. @limit retention */
export const FINISHED_AGE_MAX_MS = 7 * 24 * 3_600_000;
/** Default retention time of a cached result after its last use. @limit retention */
export const CACHED_RESULT_AGE_MAX_MS = 7 * 24 * 3_600_000;
/** Default number of runs that each trigger retains, however old they are. @limit retention */
export const KEEP_LAST_DEFAULT = 25;
/** Total number of modules in kept runs. @limit retention */
export const KEPT_MODULES_MAX = 120_000;
/** Total size of the output values and log tails that kept runs hold in memory. @limit retention */
export const KEPT_BYTES_MAX = 48 * 1024 * 1024;
/**
 * The size of the output values, and the length of the log tails, that the state holds for one
 * finished run. Those of a larger run are packed.
 */
export const SUMMARY_VALUES_BYTES_MAX = 256 * 1024;
export const SUMMARY_TAILS_LENGTH_MAX = 1024 * 1024;
/**
 * The maximum total length of the descriptive text kept for the modules of one finished run. If a
 * run exceeds it, none of that text is kept.
 */
export const SUMMARY_TEXT_LENGTH_MAX = 16 * 1024;
/** Size of the spec of a finished run that can still be rerun. @limit retention */
export const SOURCE_BYTES_MAX = 16 * 1024 * 1024;
/**
 * The total size of the specs kept for reruns. The oldest specs are dropped first, but the rest of
 * their records stays.
 */
export const SOURCES_BYTES_MAX = 64 * 1024 * 1024;
/** The maximum number of sessions. The transport's `CONNECTIONS_MAX` is reached first. */
export const SESSIONS_MAX = 10_000;
/**
 * The maximum number of claims that keep their `limit` or `mutex` permits while their executions
 * are being stopped. Any further claims release their permits immediately.
 */
export const ENDING_CLAIMS_MAX = 10_000;
export const NODE_NAMES_MAX = 10_000;
/**
 * The maximum number of items in one command, such as the claims of a `sessionOpen`, `release` or
 * `results`.
 */
export const ITEMS_PER_ENTRY_MAX = 10_000;
/** The number of sets of installed packages for which an assignment lists a cached result. */
export const REUSABLE_PACKAGES_MAX = 16;

// ── Request keys and parts ───────────────────────────────────────────────────────────────────────────────────────
/** Length of a request key. @limit cluster */
export const REQUEST_KEY_LENGTH_MAX = 200;
/** The size of the table of request keys. No merge header may have more. */
export const REQUEST_KEYS_MAX = 20_000;
/**
 * Number of request keys that are remembered at least. Those of unfinished and recent runs come
 * first, and then the latest keys that are not a UUIDv7, as generated ones are.
 */
export const REQUEST_KEYS_KEPT = 19_000;
/** Number of the latest finished runs whose request keys are always remembered. @limit cluster */
export const RECENT_KEYS_KEPT = 10_000;
export const PART_BYTES_MAX = 256 * 1024;
export const PARTS_PER_SUBMIT_MAX = 160;
export const SUBMIT_BYTES_MAX = 32 * 1024 * 1024;
/**
 * Size of one run with its results and execution history when two clusters merge. @limit cluster
 */
export const MERGE_CHUNK_BYTES_MAX = 512 * 1024 * 1024;
export const PARTS_PER_MERGE_CHUNK_MAX = 4096;
export const UNFINISHED_SUBMITS_MAX = 64;
export const UNFINISHED_BYTES_MAX = 64 * 1024 * 1024;
export const UNFINISHED_AGE_MAX_MS = 10 * 60_000;

// ── Write ids and replicated tables ──────────────────────────────────────────────────────────────────────────────
/**
 * Number of writes, such as cancels and pauses, remembered so that a resent one is applied once.
 * @limit cluster
 */
export const WRITES_MAX = 10_000;
/**
 * Number of deletions that each replicated table remembers, so that a merge does not undo them.
 * @limit cluster
 */
export const TOMBSTONES_MAX = 100_000;
/**
 * The number of earlier versions that a table row remembers. If a merge brings in a version older
 * than these, it is reported as a conflict.
 */
export const ROW_HISTORY_MAX = 32;
/** The length of a row's encoded value, in characters. */
export const ROW_VALUE_LENGTH_MAX = 64 * 1024;

// ── Learned durations ────────────────────────────────────────────────────────────────────────────────────────────
export const LEARNED_PIPELINES_MAX = 64;
export const LEARNED_MODULES_MAX = 1_000;
/** The weight of the newest measurement in the exponential moving average. */
export const LEARNED_WEIGHT = 0.25;

/** Timestamps after this one, in the year 10889, are ignored as invalid. */
export const NOW_MAX_MS = 2 ** 48;

// ── Snapshot ─────────────────────────────────────────────────────────────────────────────────────────────────────
/** The format of snapshots. The level in the header determines which optional fields follow. */
export const SNAPSHOT_FORMAT = 10;

/**
 * The audit log keeps this many entries for administrative changes, and as many for all other
 * changes.
 */
export const AUDIT_ENTRIES_MAX = 5000;
/** The audit entries in one log command. */
export const AUDIT_BATCH_MAX = 100;

/**
 * An embedded or non-voting node that stops within this time of first joining is not listed as
 * offline.
 */
export const SHORT_LIVED_MS = 10 * 60_000;

/** A log index up to this length is part of the result. A longer one is stored as a blob. */
export const LOG_INDEX_INLINE_LENGTH_MAX = 1024;
/** The largest log index that is read. Its writer stays far below this. */
export const LOG_INDEX_BYTES_MAX = 16 * 1024 * 1024;

/** Smaller offsets are transfer delay or normal clock skew, and are not corrected. */
export const CLOCKS_DIFFER_MS = 60_000;

/**
 * How long a node has to reconnect, or to find a required tool, before its item of `foreach: nodes`
 * fails or is skipped.
 */
export const NODE_GRACE_MS = 10_000;
/** Rows in one group of `group-by`. @limit pipeline */
export const GROUP_ROWS_MAX = 10_000;
/** Modules over a table in a pipeline with `independent-rows`. @limit pipeline */
export const INDEPENDENT_STAGES_MAX = 200;

/** The number of stripes in a file list. It has many divisors, and is part of the wire protocol. */
export const STRIPES = 24;
/** The number of jobs that one log entry can accept. */
export const JOBS_PER_BATCH_MAX = 256;
