/**
 * Estimates the cluster's consensus wall time. Keepalives report each node's clock to the leader,
 * which replies with the majority's time, so that a node with a wrong clock can report it. See
 * src/runtime/member/DESIGN.md.
 */
import { wallText } from '../../../core/lib/wall-text.ts';

/** Clocks that differ by less than this count as equal, to allow for keepalive delays. */
export const CLOCKS_AGREE_MS = 60_000;

export interface PolledClock {
  /**
   * How far the median clock is ahead of the leader's, in milliseconds. With an even number of
   * clocks, the lower median is used.
   */
  readonly aheadMs: number;
  readonly agreeing: number;
  readonly asked: number;
}

/**
 * Finds the median clock.
 * @param aheadMs The offset of each known clock from a common reference.
 * @returns Undefined if there are fewer than two clocks.
 */
export function pollClocks(aheadMs: readonly number[]): PolledClock | undefined {
  if (aheadMs.length < 2) return undefined;
  const middle = aheadMs.toSorted((a, b) => a - b)[(aheadMs.length - 1) >> 1]!;
  const agreeing = aheadMs.filter((each) => Math.abs(each - middle) < CLOCKS_AGREE_MS).length;
  return { aheadMs: middle, agreeing, asked: aheadMs.length };
}

/** Whether at least two clocks, and more than half of all clocks, agree. */
export function isMajority({ agreeing, asked }: PolledClock): boolean {
  return agreeing > 1 && 2 * agreeing > asked;
}

/** Returns the condition text for a node whose clock differs from the other nodes' clocks. */
export function clockDiffers(own: number, others: number, agreeing: number, asked: number): string {
  return `this node's clock shows ${wallText(Math.max(0, own))}, but ${agreeing} of ${asked} nodes show ${wallText(others)}: ${2 * agreeing > asked ? 'correct it, for example with NTP' : 'one of the clocks is wrong'}`;
}
