/** The reasons and node verdicts that an explanation can give. */

export type ReasonCode = (typeof reasonCodes)[number];
export const reasonCodes = [
  'needs',
  'barrier',
  'retry',
  'queue-paused',
  'task-paused',
  'run-paused',
  /** Another run in the same `concurrency` group is in progress. */
  'group',
  'parallel',
  'limit',
  /**
   * The cluster is or was partitioned, and the other side may be running the module or holding a
   * limit that it needs.
   */
  'apart',
  'again',
  'inputs',
  /** The run streams, and the client or the share has yet to receive earlier results. */
  'delivery',
  /** The module ran out of memory and now requests more. */
  'memory',
  'no-nodes',
  'unfit',
  'drained',
  'silent',
  'closed',
  'full',
  /**
   * Some nodes have capacity, but the module is waiting for a better one. Either a full node has
   * its inputs or is preferred by its `affinity`, or the module has failed on the free nodes.
   */
  'holder',
  /** Nothing blocks the module. */
  'soon',
  /** There is no leader. This reason is added by the runtime, never by `Explainer`. */
  'no-leader',
  /** The module waits for an approval, an event or a duration. */
  'wait',
  /** The items of the module's `foreach` are running. */
  'items',
  'executing',
  'ended',
] as const;

export interface Reason {
  readonly code: ReasonCode;
  /** The reason as one clause without a full stop. */
  readonly text: string;
  /** What the module is queued for, such as `a GPU`. Only reasons that can name one thing have it. */
  readonly awaits?: string;
}

/**
 * The status of a node with respect to one module:
 * - `executes`: is running the module
 * - `unfit`: can never meet the module's requirements
 * - `drained`: accepts no new modules
 * - `silent`: is not responding
 * - `closed`: offers no slots right now
 * - `full`: has too little free CPU or memory, or too few free GPUs
 * - `behind`: has capacity, but modules with a higher priority come first
 * - `room`: could take the module
 */
export type NodeVerdict = (typeof nodeVerdicts)[number];
export const nodeVerdicts = [
  'executes',
  'unfit',
  'drained',
  'silent',
  'closed',
  'full',
  'behind',
  'room',
] as const;
