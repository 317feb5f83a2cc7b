/** Limits for the planner and its explanations. */

/** Maximum number of names listed in one sentence. The rest are shown as a count. */
export const NAMES_SHOWN_MAX = 4;
/** Maximum number of groups of ready modules in the explanation of a run. */
export const EXPLAIN_GROUPS_MAX = 20;
/**
 * Maximum number of modules that `explain` scans when it counts the higher-priority modules
 * ahead of a waiting one.
 */
export const EXPLAIN_SCAN_MODULES_MAX = 20_000;
/** Maximum number of module names listed per group in an explanation. */
export const EXPLAIN_GROUP_NAMES_MAX = 100;
/**
 * Maximum number of slow executions for which one planner call tries to find a node for a hedge.
 */
export const STRAGGLER_CHECKS_MAX = 64;
/** Download rate assumed for a node that has not measured its own: roughly 1 Gbit/s. */
export const BYTES_PER_SECOND_UNKNOWN = 100 * 1024 * 1024;
/**
 * A module's inputs do not affect its placement if even the slowest node can fetch them within this
 * time. Starting a module takes about as long.
 */
export const MOVE_MS_MIN = 40;
/**
 * Maximum time that a module passes up free nodes to wait for a full node that already has its
 * inputs.
 */
export const HOLDER_WAIT_MS_MAX = 10 * 60_000;
/**
 * Maximum number of modules that one planner call leaves waiting for a better node. The rest go to
 * any node with capacity.
 */
export const HOLDER_WAITS_MAX = 100;
/**
 * Maximum time that a module waits for another node if it has already failed on every free node.
 */
export const ELSEWHERE_WAIT_MS_MAX = 10_000;
/** Maximum number of batches that one planner call forecasts. Further items are placed one by one. */
export const FORECASTS_MAX = 16;
/** The forecasts of one planner call may cover this many slots together, because they visit every claim. */
export const FORECAST_SLOTS_MAX = 4096;
/** Interval at which the planner reconsiders modules that are waiting for a better node. */
export const HOLDER_RECHECK_MS = 250;
/** The leader does not track which nodes have fetched an input smaller than this. */
export const FETCHED_BYTES_MIN = 1024 * 1024;
/**
 * Maximum number of inputs whose fetched copies the leader tracks. The oldest entries are evicted.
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
/**
 * Interval at which the planner rechecks a module whose inputs are not available on any online
 * node.
 */
export const INPUTS_RECHECK_MS = 1_000;
/**
 * Time that a cleanup module, or one that continues after a failure, waits for unavailable inputs
 * before it runs without them.
 */
export const LOST_INPUTS_WAIT_MS = 15_000;
/**
 * A module that fails after running longer than this does not count as evidence that its node is
 * faulty.
 */
export const QUICK_FAILURE_MS_MAX = 10_000;
/**
 * The planner avoids a node if the chance that a healthy node would have the same streak of
 * failures is below this value.
 */
export const FAILING_CHANCE_MAX = 0.001;
/**
 * Initial time for which the planner avoids a node where modules keep failing. The time doubles
 * whenever a trial module fails there too.
 */
export const AVOIDED_MS_MIN = 5_000;
/** Maximum time for which a failing node is avoided before it is probed again. */
export const AVOIDED_MS_MAX = 5 * 60_000;
/** Maximum number of pipelines whose per-node outcomes are tracked. The oldest are evicted. */
export const COMPARED_PIPELINES_MAX = 200;
/** Maximum number of nodes whose outcomes are tracked per pipeline. */
export const COMPARED_NODES_MAX = 1_000;
/**
 * A run is skipped if its pipeline keeps failing on every free node. One planner call skips at most
 * this many runs. Further runs with the same requirements wait for the next call.
 */
export const SKIPPED_RUNS_MAX = 100;
/**
 * Approximate budget, in `Slice` steps, for searching for the best order of one run's modules. It
 * amounts to about 0.1 s of CPU, spread over many slices.
 */
export const SEARCH_STEPS_MAX = 2_000_000;
/**
 * The search for a better module order may spend this many steps for each ms that it could save.
 * This keeps its cost to a few percent of the possible gain.
 */
export const SEARCH_STEPS_PER_MS = 500;

/**
 * Maximum number of kinds of GPU requests, limits and HTTP workers for which the planner remembers
 * when a user last held one. The least recently held are evicted.
 */
export const HELD_KINDS_MAX = 256;

/** Earlier runs that `module explain` searches for a cached result to compare with. */
export const CACHE_RUNS_COMPARED_MAX = 10;
/** Changes that `module explain` lists for a cache miss, and files that it lists for each change. */
export const CACHE_CHANGES_MAX = 20;

/** A module that takes longer than this is not claimed ahead, unless its file is large. */
export const SHORT_MODULE_MS_MAX = 5_000;
/**
 * The longest item that is claimed ahead if the submitted files of its list average 16 MiB or more.
 */
export const LARGE_ITEM_MS_MAX = 15_000;
/** The average size from which the files of a list count as large. */
export const LARGE_ITEM_BYTES_MIN = 16 * 1024 * 1024;
/**
 * A node's queue holds about this much work for each slot, and at least one module. That covers
 * grouping and copying results, committing them and assigning the next claim, also on slow disks.
 */
export const AHEAD_MS = 400;
/** A module that takes at most this long costs less than its own recall, so it moves only in groups. */
export const QUICK_MODULE_MS_MAX = 25;
/** An idle node takes over no quick modules from a queue with less work than this for each slot. */
export const TAKEOVER_WORK_MS_MIN = 100;
/** Time after the last success of a kind of module for which its measured duration is used. */
export const MEASUREMENT_VALID_MS = 10_000;
/** Maximum number of kinds of modules whose durations are kept. The oldest are evicted. */
export const MEASURED_KINDS_MAX = 1_000;
/** Maximum number of modules in the queue of one node. */
export const QUEUED_PER_NODE_MAX = 512;
/**
 * A node with more slots gets no queue. Its short modules end faster than the leader can record
 * them, so a queue would only add to the leader's work.
 */
export const AHEAD_SLOTS_MAX = 512;
/** Maximum number of runs with the same requirements that are examined for claims ahead. */
export const AHEAD_QUEUES_MAX = 32;
/** Time for which a node gets no claims ahead after it has returned one. */
export const QUEUE_REST_MS = 250;
/** Average number of queued claims per ms that the planner checks for a recall. */
export const RECALL_CHECKS_PER_MS = 16;
/** The planner checks more per ms, up to the maximum, rather than delay a recall by more than this. */
export const RECALL_DELAY_MS = 50;
export const RECALL_CHECKS_PER_MS_MAX = 256;

/**
 * A node is not emptied for a suspect once one of its modules has run for this long, and for half
 * as long as the suspect has waited.
 */
export const EMPTYING_MS_MIN = 600_000;
/**
 * With this many buckets, a new combination of limits gets no bucket until one of them is full. Each
 * plan visits every bucket, and thousands of jobs may each have their own mutex.
 */
export const EAGER_BUCKETS_MAX = 16;
