/** The limits and intervals of shares. */

/** The interval between health checks, and between repetitions of a request to another node. */
export const SHARE_CHECK_MS = 2000;
/** A share hangs once this many checks in a row are unanswered. Sleeping disks need about 10 s. */
export const SHARE_SILENT_CHECKS_MAX = 8;
/** The number of reader processes of one share that were killed but are stuck in the kernel. */
export const SHARE_STUCK_READERS_MAX = 3;
/** Either side gives up a request after this long without a message from the other. */
export const SHARE_SILENCE_MS = 20_000;
/** An HTTP request waits this long for its listing, and is then repeated. */
export const SHARE_POLL_MS = 8000;
/** The number of requests from clients, or from other nodes, that a node works on at once. */
export const SHARE_JOBS_MAX = 256;
/** The number of queries in one request. Longer lists are split, so that none blocks a node. */
export const SHARE_QUERIES_MAX = 5000;
/** The size of a request, of its answer, and of a file that is read. */
export const SHARE_BYTES_MAX = 64 * 1024 * 1024;
/** A reader remembers the checksums of at least this many files, and at most twice as many. */
export const SHARE_CHECKSUMS_MAX = 100_000;
