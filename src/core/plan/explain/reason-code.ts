/** The reasons that an explanation can give. */

export type ReasonCode =
  | 'needs'
  | 'barrier'
  | 'retry'
  | 'queue-paused'
  | 'run-paused'
  /** Another run in the same `concurrency` group is in progress. */
  | 'group'
  | 'parallel'
  | 'limit'
  /**
   * The cluster is or was partitioned, and the other side may be running the module or holding a
   * limit that it needs.
   */
  | 'apart'
  | 'again'
  | 'inputs'
  /** The module ran out of memory and now requests more. */
  | 'memory'
  | 'no-nodes'
  | 'unfit'
  | 'drained'
  | 'silent'
  | 'closed'
  | 'full'
  /**
   * Other nodes have capacity, but the module waits for a full node that has its inputs, or it has
   * failed on those other nodes.
   */
  | 'holder'
  /** Nothing blocks the module. */
  | 'soon'
  /** There is no leader. The runtime adds this reason; the explainer never does. */
  | 'no-leader'
  /** The items of the module's `foreach` are running. */
  | 'items'
  | 'executing'
  | 'ended';

export interface Reason {
  readonly code: ReasonCode;
  /** The reason as one clause without a full stop. */
  readonly text: string;
}
