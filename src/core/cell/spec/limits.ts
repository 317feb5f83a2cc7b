/** Every bound that the reducer enforces. All are part of the log's meaning: a change needs a new protocol version. */
export * from '../../../records/limits.ts';
export { DRAINED_NODES_MAX } from '../../../records/tables.ts';

// ── A run ────────────────────────────────────────────────────────────────────────────────────────────────────────
export const NEEDS_PER_MODULE_MAX = 100_000;
export const NEEDS_PER_RUN_MAX = 2_000_000;
/** All text of a spec together, bundles included. */
export const SPEC_TEXT_LENGTH_MAX = 32 * 1024 * 1024;
/** Length of the digest that tells one file of a list from another. */
export const DIGEST_BYTES = 16;
/** Files of one output. @limit files */
export const FILES_COUNT_MAX = 100_000;
/** All files of one output together. @limit files */
export const FILES_BYTES_MAX = 2 ** 50;
export const CID_LENGTH_MAX = 100;

// ── Results ──────────────────────────────────────────────────────────────────────────────────────────────────────
/** One output value, as JSON. @limit results */
export const VALUE_BYTES_MAX = 4 * 1024;
/** All output values of one module. @limit results */
export const VALUES_PER_MODULE_BYTES_MAX = 16 * 1024;
/** All output values of one run. @limit results */
export const VALUES_PER_RUN_BYTES_MAX = 64 * 1024 * 1024;
/** Failures that a module is told of each of its needs. */
export const NEED_FAILURES_MAX = 50;
export const TAIL_LENGTH_MAX = 2 * 1024;
export const TAILS_PER_RUN_LENGTH_MAX = 16 * 1024 * 1024;
export const ERROR_CODE_LENGTH_MAX = 64;
export const ERROR_MESSAGE_LENGTH_MAX = 1_024;
export const NOTE_LENGTH_MAX = 240;
export const REASON_LENGTH_MAX = 240;
/** Nodes that are lost under one module before it fails with `POISON`. @limit results */
export const LOSSES_MAX = 3;
/** Before a declined claim may be tried again. */
export const DECLINED_WAIT_MS = 250;
/** Earlier executions of one module whose logs are kept. @limit results */
export const EARLIER_EXECUTIONS_MAX = 8;
/** Earlier executions of one module of which it is kept when they were under way. */
export const PAST_EXECUTIONS_MAX = 8;
/** Nodes of which the log remembers that they have the files of a module. */
export const HOLDERS_MAX = 8;
/** Nodes of which a result says that they could not keep a copy. */
export const UNABLE_MAX = 64;
/** Times that a module may run again since all copies of what it left were lost; then its run fails. */
export const GENERATIONS_MAX = 8;
/** Before a module that lacked an input is claimed again: until then the input is looked for, or made again. */
export const INPUT_MISSED_WAIT_MS = 2_000;
/** Times that a module is handed back for want of an input before that counts as its failure. */
export const INPUTS_MISSED_MAX = 20;
/** Earlier fences of one module that a late result may still come under. */
export const EARLIER_CLAIMS_MAX = 16;

// ── A cell ───────────────────────────────────────────────────────────────────────────────────────────────────────
/** Runs that have not ended. @limit cluster */
export const LIVE_RUNS_MAX = 10_000;
/** Modules of all runs that have not ended. @limit cluster */
export const LIVE_MODULES_MAX = 500_000;
/** Finished runs that are kept; the oldest go first. @limit cluster */
export const FINISHED_RUNS_MAX = 10_000;
/** Modules of all finished runs together, items of `foreach` counted. @limit cluster */
export const FINISHED_MODULES_MAX = 300_000;
/** Values and ends of outputs of all finished runs together. @limit cluster */
export const FINISHED_BYTES_MAX = 128 * 1024 * 1024;
/** Time for which a finished run is kept. @limit cluster */
export const FINISHED_AGE_MAX_MS = 7 * 24 * 3_600_000;
/** Values kept with one finished run; what is over is dropped, the rest of the record stays. */
export const SUMMARY_VALUES_BYTES_MAX = 256 * 1024;
export const SUMMARY_TAILS_LENGTH_MAX = 1024 * 1024;
/** What people said of the modules of one finished run, together; a run that has more keeps none. */
export const SUMMARY_WORDS_LENGTH_MAX = 16 * 1024;
/** A finished run that can be run again. @limit cluster */
export const SOURCE_BYTES_MAX = 16 * 1024 * 1024;
/** Specifications of all finished runs together; the oldest are dropped, the rest of the record stays. */
export const SOURCES_BYTES_MAX = 64 * 1024 * 1024;
/** Nodes of one cluster. @limit cluster */
export const SESSIONS_MAX = 10_000;
/** Claims with limits that were told to stop and still hold their seats; what is over gives them up at once. */
export const ENDING_CLAIMS_MAX = 10_000;
export const NODE_NAMES_MAX = 10_000;
/** Claims listed by one SessionOpen, items of one Release or Results entry. */
export const ITEMS_PER_ENTRY_MAX = 10_000;

// ── Request keys and parts ───────────────────────────────────────────────────────────────────────────────────────
/** A request key. @limit cluster */
export const REQUEST_KEY_LENGTH_MAX = 200;
/** Request keys that are remembered. @limit cluster */
export const REQUEST_KEYS_MAX = 10_000;
export const PART_BYTES_MAX = 256 * 1024;
export const PARTS_PER_SUBMIT_MAX = 160;
export const SUBMIT_BYTES_MAX = 32 * 1024 * 1024;
/** Level from which a merge chunk may be larger than a submit. */
export const LARGE_MERGE_LEVEL = 5;
/** A run with all its results and execution history, when two clusters merge. @limit cluster */
export const MERGE_CHUNK_BYTES_MAX = 512 * 1024 * 1024;
export const PARTS_PER_MERGE_CHUNK_MAX = 4096;
export const UNFINISHED_SUBMITS_MAX = 64;
export const UNFINISHED_BYTES_MAX = 64 * 1024 * 1024;
export const UNFINISHED_AGE_MAX_MS = 10 * 60_000;

// ── Write ids and replicated tables ──────────────────────────────────────────────────────────────────────────────
/** Writes such as cancels and pauses that are remembered, so that a resent one is applied once. @limit cluster */
export const WRITES_MAX = 10_000;
/** Deletions that each replicated table remembers, so that a merge does not undo them. @limit cluster */
export const TOMBSTONES_MAX = 100_000;
/** Earlier versions that a row remembers. A merge reports an older one as a conflict. */
export const ROW_HISTORY_MAX = 32;
/** Characters of the encoded value of a row. */
export const ROW_VALUE_LENGTH_MAX = 64 * 1024;

// ── Learned durations ────────────────────────────────────────────────────────────────────────────────────────────
export const LEARNED_PIPELINES_MAX = 64;
export const LEARNED_MODULES_MAX = 1_000;
/** Weight of the newest measurement in the exponential average. */
export const LEARNED_WEIGHT = 0.25;

/** Wall stamps beyond this are not taken over: nothing real is stamped there. Year 10889. */
export const NOW_MAX_MS = 2 ** 48;

// ── Snapshot ─────────────────────────────────────────────────────────────────────────────────────────────────────
/** Snapshot format of a cell at level 0, which the first release writes and reads. */
export const SNAPSHOT_FORMAT_MIN = 9;
/**
 * Snapshot format of all other cells. The header names the level, which says what else is there. Each format between
 * the two is read.
 */
export const SNAPSHOT_FORMAT = 10;
