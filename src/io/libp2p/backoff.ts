import { backoffMs as exponentialMs } from '../../core/lib/backoff.ts';
import { REDIAL_BACKOFF_MS, REDIAL_BACKOFF_MS_MAX } from './limits.ts';

/**
 * The factor by which the redial delay grows after each failure. It keeps the delay at about a
 * quarter of the time that the peer has been unreachable, and never more than half.
 */
const GROWTH = 1.25;

/**
 * Returns the delay before attempt `failures + 1`. It grows from REDIAL_BACKOFF_MS to
 * REDIAL_BACKOFF_MS_MAX, with a jitter factor in [0.5, 1) so that nodes do not redial in lockstep.
 * The delay grows slowly because a node kills its exclusive modules 4 s after its last keepalive.
 * After a two-second outage, the connection must be restored before that deadline.
 */
export function backoffMs(failures: number, random: number): number {
  const full = exponentialMs(REDIAL_BACKOFF_MS, REDIAL_BACKOFF_MS_MAX, failures, GROWTH);
  return full * (0.5 + random / 2);
}
