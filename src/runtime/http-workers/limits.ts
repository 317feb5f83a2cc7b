/** Limits for HTTP workers. Those of a registration are in `records/http-workers.ts`. */

/** The longest wait of one poll. It is shorter than the idle timeouts of common proxies. */
export const POLL_MS_MAX = 25_000;
/** The maximum number of characters of log lines in one report or result. */
export const LOG_LENGTH_PER_CALL_MAX = 64 * 1024;
