import { REDIAL_BACKOFF_MS, REDIAL_BACKOFF_MS_MAX } from './limits.ts';

/**
 * With this factor, the next delay is about a quarter of the time that the peer has been
 * unreachable, and never more than half.
 */
const GROWTH = 1.25;

/**
 * Returns the delay before attempt `failures + 1`. It grows from REDIAL_BACKOFF_MS to
 * REDIAL_BACKOFF_MS_MAX, with a jitter factor in [0.5, 1) so that nodes do not redial in lockstep.
 * Growth is slow because a peer that returns after two seconds must be reached before its worker
 * fences itself (4 s after its last keepalive). Otherwise a brief outage would kill long-running
 * modules.
 */
export function backoffMs(failures: number, random: number): number {
  const full = Math.min(REDIAL_BACKOFF_MS * GROWTH ** failures, REDIAL_BACKOFF_MS_MAX);
  return full * (0.5 + random / 2);
}
