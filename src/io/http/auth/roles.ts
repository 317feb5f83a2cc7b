/** The roles that a route can require. */

/**
 * The least role that may call a route.
 * - `anyone`: no token is needed.
 * - `viewer`: reads runs, logs, artifacts and the state of the cluster.
 * - `runner`: also submits and controls runs.
 * - `worker`: takes work over HTTP. It includes neither `viewer` nor `runner`.
 * - `admin`: everything, including all routes that reveal a key or change the cluster.
 */
export type RequiredRole = 'anyone' | 'viewer' | 'runner' | 'worker' | 'admin';
