/** The limits of the history of runs. */

/** How long the summary of a run is kept after the run has finished. @limit retention */
export const HISTORY_AGE_MAX_MS = 400 * 24 * 3_600_000;
/** Total size of the summaries of runs. @limit retention The oldest are dropped first. */
export const HISTORY_BYTES_MAX = 2 * 1024 * 1024 * 1024;
/** Number of modules in the summary of a run. @limit retention Failed ones are kept first. */
export const HISTORY_MODULES_MAX = 100;
/** Number of parameters in the summary of a run. @limit retention */
export const HISTORY_PARAMS_MAX = 32;
/** Length of a parameter's value in the summary of a run. @limit retention */
export const HISTORY_VALUE_LENGTH_MAX = 200;
/** A page ends early once its JSON is this long, so that it fits into one message. */
export const HISTORY_PAGE_LENGTH_MAX = 1_000_000;

/** A segment is closed at this size. With one more summary, it still fits into one chunk. */
export const SEGMENT_BYTES_MAX = 3.5 * 1024 * 1024;
/**
 * This many finished runs are stored even if none of them is about to expire. They fill a segment
 * that needs no compaction.
 */
export const SEAL_RUNS = 4000;
/** This many small segments of a similar size are combined. */
export const COMPACT_SEGMENTS = 8;
