/** Limits of the HTTP client. */

/** The maximum number of nodes that the client tries. */
export const ENDPOINTS_MAX = 64;
/** The maximum size of a response body that is read into memory. */
export const RESPONSE_BYTES_MAX = 256 * 1024 * 1024;
/**
 * The maximum length of a server-sent event, in characters. The `final` event of a run with 100,000
 * modules fits.
 */
export const SSE_EVENT_LENGTH_MAX = 256 * 1024 * 1024;
