/** Bounds of what is submitted over HTTP. */

/** The body of a submission. @limit http 100,000 modules with commands and variables of a few hundred characters fit. */
export const SUBMISSION_BYTES_MAX = 128 * 1024 * 1024;
/** A submission that counts as small and never waits for large ones. @limit http */
export const SMALL_SUBMISSION_BYTES_MAX = 1024 * 1024;
/** Bodies of all small submissions that one node handles at a time. @limit http */
export const SMALL_SUBMISSIONS_BYTES_MAX = 32 * 1024 * 1024;
/** Bodies of all larger submissions that one node handles at a time. @limit http */
export const LARGE_SUBMISSIONS_BYTES_MAX = 128 * 1024 * 1024;
/** Time that a submission waits for its turn before it is refused with 429. @limit http The command line gives up on a silent node after 35 s. */
export const SUBMISSION_WAIT_MS_MAX = 20_000;
/** The start of a body is buffered without a reservation, so a client that sends only headers holds none. */
export const SUBMISSION_UNRESERVED_BYTES = 64 * 1024;
/** An upload that is slower than this loses its reservation when another submission is waiting. */
export const UPLOAD_BYTES_PER_SECOND_MIN = 256 * 1024;
/** The speed of an upload is measured over this interval. */
export const UPLOAD_CHECK_MS = 2000;
/** A longer body is read by a thread of its own; a shorter one takes a few milliseconds where it is. */
export const SUBMISSION_HERE_BYTES_MAX = 16 * 1024;
/** The same for the text of a pipeline, which takes ten times as long as a run that is compiled already. */
export const PIPELINE_HERE_LENGTH_MAX = 2 * 1024;
/** Submissions that are read at the same time; the others wait for their turn. */
export const SUBMISSION_THREADS_MAX = 2;
/** Submissions that wait for a thread. */
export const SUBMISSIONS_WAITING_MAX = 1000;
/** Memory of one thread, in MiB: who needs more is refused, and the node goes on. */
export const SUBMISSION_MEMORY_MIB_MAX = 4096;
/** Time to read one, without what it waits for files: 100,000 modules take some 10 s, and minutes where all cores are busy. */
export const SUBMISSION_READ_MS_MAX = 600_000;
/** Modules that are named when a pipeline is only looked at; the others are counted. */
export const CHECKED_STEPS_MAX = 100;
/** Names in one list there. */
export const CHECKED_NAMES_MAX = 10;
/** A pipeline with more modules is not played through there: it is looked at again with each key that is typed. */
export const CHECKED_PLAYED_MAX = 2000;
