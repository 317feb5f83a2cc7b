/** Limits of the compatible APIs. */

/** Jobs in one request to `/api/distributed/execute`. @limit http */
export const EXECUTION_JOBS_MAX = 1000;
/** How long `/api/distributed/execute` waits for the end. Its clients give up after 10 s. */
export const EXECUTION_WAIT_MS = 7000;
/** The number of runs that `GET /jobs` reads with one query. */
export const JOBS_PER_QUERY = 250;
