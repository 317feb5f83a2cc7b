/** Limits on the size of views and node reports. */

/** The maximum number of limit keys listed in the queue view. The rest are only counted. */
export const LIMITS_SHOWN_MAX = 100;
/** The maximum number of users listed in the queue view. */
export const USERS_SHOWN_MAX = 100;
/**
 * The maximum number of executions that the queue view lists as holding one limit or mutex. The
 * rest are only counted.
 */
export const LIMIT_HOLDERS_SHOWN_MAX = 20;
/**
 * The maximum number of paused runs, and of waiting runs, listed in the queue view. The rest are
 * only counted.
 */
export const RUNS_IN_QUEUE_SHOWN_MAX = 100;
/** The maximum number of modules listed for one node. The rest are only counted. */
export const NODE_MODULES_SHOWN_MAX = 1000;
/**
 * The maximum number of runs, oldest first, that a queue explanation covers. The rest are only
 * counted.
 */
export const RUNS_EXPLAINED_MAX = 100;
/**
 * The maximum number of reasons in a queue explanation. Those that affect the most modules are
 * shown.
 */
export const REASONS_SHOWN_MAX = 100;
/**
 * The maximum number of runs listed per reason in a queue explanation. The rest are only counted.
 */
export const RUNS_OF_REASON_MAX = 20;
/** The maximum number of runs listed per pipeline when runs are grouped by pipeline. */
export const RUNS_OF_GROUP_MAX = 20;
/** The maximum number of names listed in a message, such as the error for an unknown module. */
export const NAMES_LISTED_MAX = 10;
/** The maximum number of tools that a node advertises. Tools that runs require come first. */
export const TOOLS_KEPT_MAX = 256;
/** The maximum length of a node condition's text, in characters. */
export const CONDITION_TEXT_LENGTH_MAX = 300;

/** Number of modules per second whose start and end a node logs. The rest are summarised. */
export const MODULES_LOGGED_PER_SECOND_MAX = 20;

/** Total size of the output values and secrets that one module receives. @limit results */
export const INPUT_BYTES_MAX = 16 * 1024 * 1024;
/** Artifacts in the `inputs` of one module, counting one for each item of a `foreach`. @limit files */
export const INPUT_ARTIFACTS_MAX = 200_000;
/**
 * The size of the packed log tails that one view of a run includes. With all tails of 100,000
 * modules, the view would be larger than clients accept.
 */
export const VIEW_TAILS_BYTES_MAX = 32 * 1024 * 1024;

// The shares in a node's options must fit its capabilities.
export { SHARE_NAME } from '../core/cell/spec/shares/share-path.ts';
export { SHARE_ROOT_LENGTH_MAX, SHARES_MAX } from '../records/limits.ts';
/** How long `skein status` names a node that came back from an older state. */
export const OLDER_STATE_SHOWN_MS = 60 * 60_000;
