/** The reasons that an explanation can give. */

export type ReasonCode =
  | 'needs'
  | 'barrier'
  | 'retry'
  | 'queue-paused'
  | 'run-paused'
  /** Another run of its `concurrency` group is under way. */
  | 'group'
  | 'parallel'
  | 'limit'
  /** The cluster was in two parts, and the other one may execute it, or hold what it needs. */
  | 'apart'
  | 'again'
  | 'inputs'
  /** It had too little, and asks for more now. */
  | 'memory'
  | 'no-nodes'
  | 'unfit'
  | 'drained'
  | 'silent'
  | 'closed'
  | 'full'
  /** Others have room; it is done sooner on a node that has its inputs and is full, or it has failed on those others. */
  | 'holder'
  /** Nothing keeps it. */
  | 'soon'
  /** Said by a node that knows of no leader, never here. */
  | 'no-leader'
  /** Its items are executed. */
  | 'items'
  | 'executing'
  | 'ended';

export interface Reason {
  readonly code: ReasonCode;
  /** One clause without a full stop. */
  readonly text: string;
}
