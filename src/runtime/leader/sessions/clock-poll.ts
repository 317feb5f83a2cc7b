/**
 * Estimates the cluster's consensus wall time. Keepalives report each node's clock to the leader,
 * which replies with the majority's time, so that a node with a wrong clock can report it. See
 * src/runtime/member/DESIGN.md.
 */
import { wallText } from '../../../core/lib/wall-text.ts';

/** Clocks that differ by less than this count as equal, to allow for keepalive delays. */
export const CLOCKS_AGREE_MS = 60_000;
/** A clock that shows a time before the year 2000 was never set, as on a board without a battery. */
const SET_CLOCK_MS_MIN = 946_684_800_000;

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

/**
 * Finds the clock with which all nodes compare theirs. Without a majority, a clock that has been set
 * is preferred, so that a node in 1970 does not put the blame on the others.
 * @param wall The time from which the offsets are measured, in ms since 1970.
 */
export function referenceClock(aheadMs: readonly number[], wall: number): PolledClock | undefined {
  const polled = pollClocks(aheadMs);
  if (polled === undefined || isMajority(polled)) return polled;
  const set = aheadMs.filter((each) => wall + each >= SET_CLOCK_MS_MIN);
  const [first] = set;
  if (first === undefined) return polled;
  return { ...(pollClocks(set) ?? { aheadMs: first, agreeing: 1 }), asked: polled.asked };
}

/** Whether at least two clocks, and more than half of all clocks, agree. */
export function isMajority({ agreeing, asked }: PolledClock): boolean {
  return agreeing > 1 && 2 * agreeing > asked;
}

/** Returns the condition text for a node whose clock differs from the other nodes' clocks. */
export function clockDiffers(own: number, others: number, agreeing: number, asked: number): string {
  return `this node's clock shows ${wallText(Math.max(0, own))}, but ${agreeing} of ${asked} nodes show ${wallText(others)}: ${2 * agreeing > asked ? 'correct it, for example with NTP' : 'one of the clocks is wrong'}`;
}
