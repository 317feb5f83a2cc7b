/** Limits of the requests about disk usage. */

/** How often a request is repeated until it is answered. */
export const DISK_REQUEST_REPEAT_MS = 1000;
/** A node that confirms no request for this long counts as offline. */
export const DISK_PEER_SILENCE_MS = 10_000;
/** The number of reports that a node remembers, to answer repeated requests. */
export const DISK_REPORTS_KEPT = 16;
