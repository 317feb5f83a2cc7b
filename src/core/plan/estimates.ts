/**
 * The estimate of when a module's result would be delivered from a node: after waiting for
 * capacity, fetching the missing inputs, the work itself, and sending the result to its reader or
 * its second copy.
 */
import { BYTES_PER_SECOND_UNKNOWN } from './limits.ts';

export interface Estimate {
  /** Time until the node has capacity, or Infinity if unknown. */
  readonly waitMs: number;
  /** Size of the inputs that the node does not have. */
  readonly bytes: number;
  /** The lower of the node's download rate and the sender's upload rate. */
  readonly bytesPerSecond: number;
  /** Time to fetch the missing inputs, including the wait for transfers already in progress. */
  readonly moveMs: number;
  /** The module's expected duration on this node. */
  readonly predictedMs: number;
  /** How many times as long as the fastest nodes this one takes for such modules. */
  readonly slowness: number;
  /** Time from the end of the module until its result is delivered. */
  readonly returnMs: number;
  readonly sumMs: number;
}

/** Returns a measured rate, or a default if it is 0 (not measured yet). */
export function knownSpeed(bytesPerSecond = 0): number {
  return bytesPerSecond > 0 ? bytesPerSecond : BYTES_PER_SECOND_UNKNOWN;
}
