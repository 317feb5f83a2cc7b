/** Limits of the HTTP API. */

/**
 * A request body, other than a file upload or a submission. @limit http This is enough for 4096
 * CIDs.
 */
export const HTTP_BODY_BYTES_MAX = 1024 * 1024;
/** The body of an HTTP worker's report on a claim. @limit http */
export const REPORT_BODY_BYTES_MAX = 4 * 1024 * 1024;
/** Open connections to one node. When they are all in use, an unauthenticated one is closed to admit a new one. @limit http */
export const HTTP_CONNECTIONS_MAX = 1024;
/** Time for a new TCP connection to send the headers of its first request. @limit http */
export const FIRST_REQUEST_MS_MAX = 10_000;
/**
 * How long an idle connection stays open. Clients and proxies keep theirs for up to 60 s. If the
 * node closed first, a request sent at that moment would fail with a connection reset.
 */
export const KEEP_ALIVE_MS = 72_000;
/**
 * The maximum body size of a login request. It is small because unauthenticated clients may send
 * one.
 */
export const LOGIN_BODY_BYTES_MAX = 8 * 1024;
/** An `Idempotency-Key` header; only the library accepts longer request keys. @limit http */
export const IDEMPOTENCY_KEY_LENGTH_MAX = 128;
/** Open polls of HTTP workers on one node. Further polls get 429. @limit http */
export const OPEN_POLLS_MAX = 512;
/** Open event streams on one node. @limit http */
export const SSE_STREAMS_MAX = 256;
/**
 * The maximum unsent bytes of one event stream. This fits a run of 100,000 modules, which is sent
 * as one event.
 */
export const SSE_BUFFER_BYTES_MAX = 64 * 1024 * 1024;
/** The maximum unsent bytes of all event streams of a node together. */
export const SSE_TOTAL_BYTES_MAX = 256 * 1024 * 1024;
/**
 * The interval between heartbeat comments, which keep proxies and clients from timing out. A client
 * that reads nothing for a whole interval is disconnected.
 */
export const SSE_HEARTBEAT_MS = 15_000;
/** The reconnection delay that is advertised to clients. */
export const SSE_RETRY_MS = 500;
/** Runs in one page of a list. @limit http */
export const PAGE_LIMIT_MAX = 1000;
export const PAGE_LIMIT_DEFAULT = 100;
/** The maximum number of modules that a rerun request may name. */
export const RERUN_MODULES_MAX = 1000;
/** The maximum number of validation problems in one response. */
export const PROBLEMS_MAX = 20;
/** The number of ports to try if the default port is in use. */
export const PORT_TRIES_MAX = 100;
/**
 * A `POST /api/v1/blobs/CID:fetch` request waits at most this long for the blob, and then responds
 * with the progress so far.
 */
export const FETCH_WAIT_MS = 10_000;
/**
 * The time allowed for sending a request. A file upload may take longer as long as it makes
 * progress.
 */
export const REQUEST_TIMEOUT_MS = 60_000;
/** The time that open requests get to finish when the server closes. */
export const CLOSE_GRACE_MS = 1000;
/** Lines that can be requested from the end of a log. @limit http */
export const LOG_TAIL_LINES_MAX = 100_000;
/**
 * The maximum number of matching lines that a log search returns. Further matches are only counted.
 */
export const LOG_HITS_MAX = 10_000;
/**
 * When a client follows the log of a whole run, at most this many module logs are read
 * concurrently. Further modules are queued.
 */
export const RUN_LOG_READERS_MAX = 32;
/** The maximum length of the text in a log search. */
export const LOG_TEXT_LENGTH_MAX = 200;
/** Failed logins from one address within a minute. Further failures get 429. @limit http */
export const LOGIN_FAILURES_MAX = 10;
export const LOGIN_WINDOW_MS = 60_000;
/** The maximum number of addresses whose failed logins are counted. The oldest is dropped first. */
export const LOGIN_ADDRESSES_MAX = 10_000;

/** The most runs that one request to cancel or rerun can name. */
export const RUNS_NAMED_MAX = 10_000;
/** The `selection` of a full backlog has up to three characters for each job, and fits in a message. */
export const SELECTION_LENGTH_MAX = 3_500_000;
