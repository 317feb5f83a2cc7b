/** Bounds of the HTTP API. */

/** A request body that is neither a file nor a run. @limit http The names of 4096 blobs fit. */
export const HTTP_BODY_BYTES_MAX = 1024 * 1024;
/** Open connections to one node. When they are all in use, an unauthenticated one is closed to admit a new one. @limit http */
export const HTTP_CONNECTIONS_MAX = 1024;
/** Time for a new TCP connection to send the headers of its first request. @limit http */
export const FIRST_REQUEST_MS_MAX = 10_000;
/** The body of a login request, which unauthenticated clients may send. */
export const LOGIN_BODY_BYTES_MAX = 8 * 1024;
/** Event streams open at one node. @limit http */
export const SSE_STREAMS_MAX = 256;
/** Unsent bytes of one event stream: the whole of a run of 100,000 modules, which comes at once, fits. */
export const SSE_BUFFER_BYTES_MAX = 64 * 1024 * 1024;
/** Unsent bytes of all event streams of a node together. */
export const SSE_TOTAL_BYTES_MAX = 256 * 1024 * 1024;
/** A comment line keeps proxies and readers sure that the stream lives. A reader that took nothing between two of them is cut off. */
export const SSE_HEARTBEAT_MS = 15_000;
/** Wait that readers are asked to keep before they reconnect. */
export const SSE_RETRY_MS = 500;
/** Runs in one page of a list. @limit http */
export const PAGE_LIMIT_MAX = 1000;
export const PAGE_LIMIT_DEFAULT = 100;
/** Modules named in one request to run them again. */
export const RERUN_MODULES_MAX = 1000;
/** Wrong places named in one answer. */
export const PROBLEMS_MAX = 20;
/** Ports tried above a busy default one. */
export const PORT_TRIES_MAX = 100;
/** Longest that `:fetch` waits before it tells how far the blob has come. */
export const FETCH_WAIT_MS = 10_000;
/** Time to send a whole request; a file that is uploaded may take longer as long as it moves. */
export const REQUEST_TIMEOUT_MS = 60_000;
/** Open requests may end for this long when the server closes. */
export const CLOSE_GRACE_MS = 1000;
/** Last lines of a log that one may ask for. @limit http */
export const LOG_TAIL_LINES_MAX = 100_000;
/** Lines with a hit that a search in a log names; the others are counted. */
export const LOG_HITS_MAX = 10_000;
/** Modules whose output one reader of a whole run follows at a time; the others wait for their turn. */
export const RUN_LOG_READERS_MAX = 32;
/** Text that is looked for in a log. */
export const LOG_TEXT_LENGTH_MAX = 200;
