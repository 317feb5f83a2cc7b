/** The limits of a request that starts several jobs. */

/** Number of jobs in one request. @limit http */
export const BATCH_JOBS_MAX = 256;
