/** How a client and a node agree on where the stream of the ends of runs begins. */

/**
 * The name of a header whose value is a run ID. A request asks for the ends of that run and of all
 * later runs of its cell. The response names the first run for which the node sends them.
 */
export const ENDS_FROM_HEADER = 'x-skein-ends-from';

/** The name of the header that says for how many runs the client waits. It bounds the replay. */
export const AWAITED_RUNS_HEADER = 'x-skein-awaited-runs';
