/** Limits on submissions over HTTP. */

/**
 * The body of a submission. @limit http This fits 100,000 modules with commands and environment
 * variables of a few hundred characters.
 */
export const SUBMISSION_BYTES_MAX = 128 * 1024 * 1024;
/** A submission that counts as small and never waits for large ones. */
export const SMALL_SUBMISSION_BYTES_MAX = 1024 * 1024;
/** Bodies of all small submissions that one node handles at a time. */
export const SMALL_SUBMISSIONS_BYTES_MAX = 32 * 1024 * 1024;
/** Bodies of all larger submissions that one node handles at a time. @limit http */
export const LARGE_SUBMISSIONS_BYTES_MAX = 128 * 1024 * 1024;
/** Time that a submission waits for its turn before it is refused with 429. @limit http The command line gives up on a silent node after 35 s. */
export const SUBMISSION_WAIT_MS_MAX = 20_000;
/**
 * This many bytes of a body are buffered before any memory is reserved. A client that sends only
 * headers therefore cannot tie up the memory budget.
 */
export const SUBMISSION_UNRESERVED_BYTES = 64 * 1024;
/** An upload that is slower than this is aborted if another submission is waiting for memory. */
export const UPLOAD_BYTES_PER_SECOND_MIN = 256 * 1024;
/** The speed of an upload is measured over this interval. */
export const UPLOAD_CHECK_MS = 2000;
/**
 * A request body larger than this is parsed on a worker thread. Smaller bodies take only a few
 * milliseconds on the main thread.
 */
export const SUBMISSION_INLINE_BYTES_MAX = 16 * 1024;
/**
 * A pipeline text longer than this is compiled on a worker thread. The limit is low because text
 * takes ten times as long to process as an already compiled run.
 */
export const PIPELINE_INLINE_LENGTH_MAX = 2 * 1024;
/** The number of submissions that are parsed concurrently. Further ones are queued. */
export const SUBMISSION_THREADS_MAX = 2;
/** The maximum number of submissions that wait for a thread. */
export const SUBMISSIONS_WAITING_MAX = 1000;
/**
 * The heap limit of one thread in MiB. A submission that needs more is rejected, and the node keeps
 * running.
 */
export const SUBMISSION_MEMORY_MIB_MAX = 4096;
/**
 * The time limit for parsing a submission, excluding waits for files. 100,000 modules take about 10
 * s, or minutes if all cores are busy.
 */
export const SUBMISSION_READ_MS_MAX = 600_000;
/** The maximum number of modules listed in a validation result. Further ones are only counted. */
export const CHECKED_STEPS_MAX = 100;
/** The maximum number of names in each list of a validation result. */
export const CHECKED_NAMES_MAX = 10;
/**
 * Validation predicts node placement only for pipelines with at most this many modules, because the
 * web UI validates on every keystroke.
 */
export const CHECKED_PLANNED_MAX = 2000;

/** The size of a compiled trigger as JSON. It is far more than the cluster would store. */
export const COMPILED_TRIGGER_BYTES_MAX = 1024 * 1024;
