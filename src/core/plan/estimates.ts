/**
 * The estimated cost of running a module on a node: waiting for capacity, fetching missing inputs,
 * and the work itself. The node with the lowest sum wins, as in Dask's worker selection (occupancy,
 * then bytes divided by bandwidth).
 */
import { BYTES_PER_SECOND_UNKNOWN } from './limits.ts';

export interface Estimate {
  /** Time until the node has capacity, or Infinity if unknown. */
  readonly waitMs: number;
  /** Size of the inputs that the node does not have. */
  readonly bytes: number;
  /** The node's measured download rate, or BYTES_PER_SECOND_UNKNOWN. */
  readonly bytesPerSecond: number;
  /** Time to fetch the missing inputs, including the wait for transfers already in progress. */
  readonly moveMs: number;
  /**
   * The module's expected duration, which is the same on every node. It is declared, learned from
   * earlier runs, or else the average over the run's modules.
   */
  readonly predictedMs: number;
  readonly sumMs: number;
}

/** Returns the measured download rate, or a default if it is 0 (not measured yet). */
export function knownSpeed(bytesPerSecond: number): number {
  return bytesPerSecond > 0 ? bytesPerSecond : BYTES_PER_SECOND_UNKNOWN;
}
