/** Limits for the planner and its explanations. */

/** Maximum number of names listed in one sentence. The rest are shown as a count. */
export const NAMES_SHOWN_MAX = 4;
/** Maximum number of groups of ready modules in the explanation of a run. */
export const EXPLAIN_GROUPS_MAX = 20;
/** Maximum number of modules scanned to count those with a higher priority. */
export const EXPLAIN_SCAN_MODULES_MAX = 20_000;
/** Maximum number of module names listed per group in an explanation. */
export const EXPLAIN_GROUP_NAMES_MAX = 100;
/** Maximum number of stragglers for which one plan looks for a hedge node. */
export const STRAGGLER_CHECKS_MAX = 64;
/** Download rate assumed for a node that has not measured its own: roughly 1 Gbit/s. */
export const BYTES_PER_SECOND_UNKNOWN = 100 * 1024 * 1024;
/**
 * Inputs that the slowest node fetches faster than this do not affect placement, because starting a
 * module takes about as long.
 */
export const MOVE_MS_MIN = 40;
/**
 * Maximum time that a module waits for a full node that has its inputs while other nodes have
 * capacity.
 */
export const HOLDER_WAIT_MS_MAX = 10 * 60_000;
/**
 * Maximum number of modules that one plan leaves waiting for a better node. The rest go to any node
 * with capacity.
 */
export const HOLDER_WAITS_MAX = 100;
/**
 * Maximum time that a module waits for a node where it has not failed, while a node where it has
 * failed has capacity.
 */
export const ELSEWHERE_WAIT_MS_MAX = 10_000;
/** Interval at which the planner reconsiders modules that are waiting for a better node. */
export const HOLDER_RECHECK_MS = 250;
/** Inputs smaller than this are not tracked as fetched. */
export const FETCHED_BYTES_MIN = 1024 * 1024;
/**
 * Maximum number of inputs for which the leader tracks the nodes that fetched them. The oldest are
 * evicted.
 */
export const FETCHED_FILES_MAX = 10_000;
/** Maximum number of nodes tracked per fetched input. */
export const FETCHED_NODES_MAX = 64;
/**
 * Maximum number of running modules whose placement decision is kept for `explain`. The oldest are
 * evicted.
 */
export const PLACEMENTS_MAX = 10_000;
/**
 * Maximum number of nodes compared in a placement explanation. Larger clusters show only the chosen
 * node and nodes that have some of the inputs.
 */
export const PLACEMENT_NODES_MAX = 8;
/** Interval at which the planner rechecks a module whose inputs are on no online node. */
export const INPUTS_RECHECK_MS = 1_000;
/**
 * Time that a cleanup module, or one that continues after a failure, waits for unavailable inputs
 * before it runs without them.
 */
export const LOST_INPUTS_WAIT_MS = 15_000;
/** A failure after a longer run time than this does not count against the node. */
export const QUICK_FAILURE_MS_MAX = 10_000;
/**
 * A node is avoided when the probability of its failure streak on a healthy node falls below this
 * value.
 */
export const FAILING_CHANCE_MAX = 0.001;
/** Initial time for which a failing node is avoided. It doubles after each failed probe. */
export const AVOIDED_MS_MIN = 5_000;
/** Maximum time for which a failing node is avoided before it is probed again. */
export const AVOIDED_MS_MAX = 5 * 60_000;
/** Maximum number of pipelines whose per-node outcomes are tracked. The oldest are evicted. */
export const COMPARED_PIPELINES_MAX = 200;
/** Maximum number of nodes whose outcomes are tracked per pipeline. */
export const COMPARED_NODES_MAX = 1_000;
/**
 * Maximum number of runs that one plan skips because only avoided nodes have capacity for them.
 * Further runs with the same requirements wait for the next plan.
 */
export const SKIPPED_RUNS_MAX = 100;
/**
 * Approximate step budget of the order search for one run: about 0.1 s of CPU, spread over slices.
 */
export const SEARCH_STEPS_MAX = 2_000_000;
/**
 * Search steps allowed per ms that the run could at best be shortened. This limits the search to a
 * few percent of the possible gain.
 */
export const SEARCH_STEPS_PER_MS = 500;
