/**
 * Decides whether receivers are notified of an occasion that has started no run. `unstarted.ts`
 * gathers the facts and applies the outcome.
 */
import type { Occasion, TriggerKind } from '../../../records/automation/trigger.ts';

export interface SkippedOccasionFacts {
  readonly kind: TriggerKind;
  /** What the trigger's history records for the occasion. */
  readonly outcome: Occasion['outcome'];
  /** Whether the same occasion has had this fault before. This scans the history. */
  readonly isRepeat: () => boolean;
  /** Whether scheduled times are skipped more than occasionally. This scans the history. */
  readonly isScheduleBlocked: () => boolean;
}

export type SkippedOccasionOutcome =
  /** The notification is about this occasion. */
  | 'reportOccasion'
  /** The notification is about all the scheduled times that were skipped in a row. */
  | 'reportBlockedTimes'
  /** Nobody is notified. */
  | 'silent';

/** With `none`, a user chose the skip, or the occasion gets a run now, later or elsewhere. */
const LOSSES: Readonly<Record<Occasion['outcome'], 'failed' | 'blocked' | 'late' | 'none'>> = {
  refused: 'failed',
  failed: 'failed',
  overlap: 'blocked',
  full: 'blocked',
  late: 'late',
  fired: 'none',
  fetching: 'none',
  paused: 'none',
  ignored: 'none',
  duplicate: 'none',
  elsewhere: 'none',
};

export function decideSkippedOccasion(facts: SkippedOccasionFacts): SkippedOccasionOutcome {
  const { kind, outcome } = facts;
  if (LOSSES[outcome] === 'none') return 'silent';
  const isBlocked = LOSSES[outcome] === 'blocked';
  // A watcher offers a file again, and a user sees the answer to a manual request.
  if (isBlocked && (kind === 'files' || kind === 'manual')) return 'silent';
  if (facts.isRepeat()) return 'silent';
  if (outcome === 'overlap' && kind === 'schedule')
    return facts.isScheduleBlocked() ? 'reportBlockedTimes' : 'silent';
  return 'reportOccasion';
}
