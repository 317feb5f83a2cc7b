/** Derives from CPU times on one host what the same nodes could reach on a machine each. */
import { NODES } from './testbed.ts';

export interface CpuShares {
  /** The CPU time of the commands alone, under xargs. */
  readonly workMs: number;
  /** The CPU time of the commands and all of Skein's processes. */
  readonly totalMs: number;
  /** The CPU time of the command line and its node, which no other machine can take over. */
  readonly entryMs: number;
}

export function bestSpeedUp({ workMs, totalMs, entryMs }: CpuShares): number {
  return workMs / Math.max(totalMs / NODES, entryMs);
}

/** Returns the work on the same files for which `bestSpeedUp` would be 1. */
export function breakEvenWorkMs({ workMs, totalMs, entryMs }: CpuShares): number {
  const overheadMs = totalMs - workMs;
  return Math.max(overheadMs / (NODES - 1), entryMs);
}
