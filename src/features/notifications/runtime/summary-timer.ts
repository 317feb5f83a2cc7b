/** Proposes `closeBursts` when the hour of a burst is over. */
import { dueSummaries } from '../core/summaries.ts';
import type { Duty, Pause } from '../../../runtime/leader/duties/duty.ts';
import type { Leadership } from '../../../runtime/leader/duties/leadership.ts';

const CHECK_EVERY_MS = 10_000;

export function summaryTimer({ replica, propose }: Leadership): Duty {
  return {
    holds: {
      rehearsal: 'The receivers belong to the real cluster.',
      closed: 'The cell can record nothing, and the merge target has the bursts.',
    },
    tick(): Pause {
      if (replica.state.tables.burstSummaries.rows.size === 0) return;
      if (dueSummaries(replica.state, replica.logNow).length > 0) propose({ type: 'closeBursts' });
      return CHECK_EVERY_MS;
    },
  };
}
