/** The limits on requests to a forge. */

/** Open pull requests that a poll lists. @limit repositories */
export const PULL_REQUESTS_MAX = 2000;
/** A page of GitHub's pull requests has about 3 MB, and more with long descriptions. */
export const REPLY_BYTES_MAX = 32 * 1024 * 1024;
/** Pages of pull requests that are kept for conditional requests. */
export const CACHED_PAGES_MAX = 1000;
/** GitHub asks for this delay after a rate limit that names none. */
export const RATE_LIMIT_DEFAULT_MS = 60_000;
/** No forge counts requests over a longer period than this. */
export const RATE_LIMIT_MS_MAX = 3_600_000;
/** The description of a commit status, beyond which it is cut. */
export const STATUS_DESCRIPTION_LENGTH_MAX = 140;
/** GitLab refuses a status with a longer link. */
export const GITLAB_LINK_LENGTH_MAX = 255;
