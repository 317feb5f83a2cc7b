/** Limits on webhook deliveries. */

/** The body of a webhook delivery. @limit triggers GitHub sends at most 25 MB. */
export const DELIVERY_BYTES_MAX = 25 * 1024 * 1024;
/** The bodies of all large deliveries that one node holds at a time. */
export const LARGE_DELIVERIES_BYTES_MAX = 64 * 1024 * 1024;
/** Difference between a delivery's signed timestamp and the node's clock. @limit triggers */
export const DELIVERY_AGE_MS_MAX = 5 * 60_000;
/** Verified deliveries for one webhook that one node processes at a time. @limit triggers */
export const DELIVERIES_PENDING_MAX = 20;
/**
 * The time after which a delivery whose commit is still being fetched is answered as pending. Gitea
 * waits 5 s for the response, and GitHub and GitLab wait 10 s.
 */
export const DELIVERY_ANSWER_MS = 4000;
/** Time for which a node retries a delivery while the cluster has no leader. @limit triggers */
export const DELIVERY_RETRY_MS_MAX = 2 * 60_000;
