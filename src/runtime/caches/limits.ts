/** Limits for dependency caches. */

/** How long a cache query waits for other nodes to respond. */
export const CACHE_QUERY_TIMEOUT_MS = 1_000;
/** The default maximum total size of the caches on a node. */
export const CACHE_QUOTA_BYTES = 10 * 1024 ** 3;
/** How long it waits if the node has a matching cache, which may have been deleted while it was off. */
export const DELETION_QUERY_TIMEOUT_MS = 5_000;
/** How many older matches of a prefix an execution may choose from, if the newest one's path is in use. */
export const OTHER_MATCHES_PER_SLOT_MAX = 2;
