/** The limits on delivering notifications. */

/** Duration of one attempt to deliver a notification. */
export const ATTEMPT_MS_MAX = 30_000;
/** Attempts to deliver one notification. They span about an hour. @limit notifications */
export const DELIVERY_ATTEMPTS_MAX = 20;
/** Age at which a notification that cannot be delivered is given up. @limit notifications */
export const OWED_MS_MAX = 24 * 3_600_000;

/** The delay after the first failed attempt. It doubles with each further one. */
export const BACKOFF_FIRST_MS = 1000;
export const BACKOFF_MS_MAX = 300_000;

/** Age at which a commit status that cannot be delivered is given up. @limit repositories */
export const STATUS_OWED_MS_MAX = 7 * 24 * 3_600_000;
/** The longest time for which a failed commit status delays the others. */
export const FORGE_BACKOFF_MS_MAX = 30_000;
/** GitHub asks for this pause between requests that write. */
export const GITHUB_SPACING_MS = 1000;
