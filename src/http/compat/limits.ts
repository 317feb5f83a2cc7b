/** Limits of the compatible APIs. */

/** Jobs in one request to `/api/distributed/execute`. @limit http */
export const EXECUTION_JOBS_MAX = 1000;
/** How long `/api/distributed/execute` waits for the end. Its clients give up after 10 s. */
export const EXECUTION_WAIT_MS = 7000;
/** Jobs that `GET /jobs` lists; older ones are omitted. @limit http */
export const JOBS_LISTED_MAX = 2000;
/** How long `POST /jobs` waits for the recorded creation time before it uses its own clock. */
export const SUBMIT_TIME_WAIT_MS = 2000;
