/** Limits and timeouts for streaming module logs. */

/** The maximum size of one response to a log read. */
export const LOG_PIECE_BYTES = 128 * 1024;
/**
 * The maximum number of reads waiting for output on one node. Further reads get an empty response.
 */
export const LOG_READERS_MAX = 1024;
/** How long a read waits for new output. */
export const LOG_WAIT_MS = 5_000;
/** How often a waiting read polls the log. */
export const LOG_POLL_MS = 100;
/** The timeout for the response to a log read. */
export const LOG_RESPONSE_MS = 8_000;
/** The initial interval for polling a module that has no new output. It doubles each time. */
export const LOG_RETRY_MS = 100;
/** The maximum interval for polling a module that has no new output. */
export const LOG_RETRY_MAX_MS = 1_000;
/**
 * How long to wait for a stopped execution's log to be recorded. It allows time for a leader
 * election.
 */
export const LOG_RECORD_WAIT_MS = 10_000;
/**
 * The maximum number of bytes scanned and returned for the last lines of a log, however long the
 * lines are, unless the reader asks for `wholeTail`.
 */
export const LOG_LAST_BYTES_MAX = 1024 * 1024;
