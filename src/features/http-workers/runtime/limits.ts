/** Limits for HTTP workers. Those of a registration are in `records/http-workers.ts`. */

/** The longest wait of one poll. It is shorter than the idle timeouts of common proxies. */
export const POLL_MS_MAX = 25_000;
/** The maximum number of characters of log lines in one report or result. */
export const LOG_LENGTH_PER_CALL_MAX = 64 * 1024;
/** The maximum number of characters of a running execution's log that the leader keeps. */
export const LOG_KEPT_LENGTH_MAX = 512 * 1024;
/** The same limit for all executions together. Beyond it, a log keeps only its end. */
export const LOGS_KEPT_LENGTH_MAX = 64 * 1024 * 1024;
/** The maximum number of polls that wait at the leader. Further ones are answered at once. */
export const POLLS_WAITING_MAX = 20_000;
/** How long the leader holds one request of a poll. The polled node then repeats it. */
export const POLL_HOLD_MS = 5000;
/** A claim that no node has fetched this long after it was granted is released. */
export const HANDOVER_MS = 10_000;
/** How long a call is retried while no leader answers. */
export const CALL_TIMEOUT_MS = 15_000;
/** How often a node reports that it is still copying the files of a result. */
export const FINISHING_EVERY_MS = 2000;
/**
 * The size of a result's values in their wire form, where 1 MiB of JSON fractions takes up to
 * 2.25 MiB. In base64, the result must fit into one message.
 */
export const ENCODED_VALUES_BYTES_MAX = 2560 * 1024;
