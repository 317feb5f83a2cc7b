/**
 * How a node stops. With `drain`, it finishes or requeues its running modules and leaves the cell
 * first. With `now`, it requeues them and stops immediately.
 */
export type StopMode = 'drain' | 'now';
