/**
 * Decides whether receivers are notified of a trigger's run that a newer one has replaced. To
 * supersede a run by the same work now and then is what the user asked for. `unstarted.ts` gathers
 * the facts and applies the outcome.
 */
import type { TriggerKind } from '../../../records/automation/trigger.ts';

export interface ReplacedRunFacts {
  readonly kind: TriggerKind;
  /** Whether it builds a followed repository, and no later build does its work. This scans all runs. */
  readonly isLostBuild: () => boolean;
  /**
   * Whether the trigger has `overlap: replace`. Otherwise a concurrency group has replaced the run,
   * and that is the user's own definition of the same work. This decodes the trigger.
   */
  readonly replacesOnOverlap: () => boolean;
  /** Whether the trigger has later runs, and none of them does the same work. This scans all runs. */
  readonly isFollowedByOtherWork: () => boolean;
  /** Whether the runs before it were replaced too. This scans the history. */
  readonly isRepeatedlyReplaced: () => boolean;
}

export type ReplacedRunOutcome =
  /** The notification says that the commit has no result, and how to build it again. */
  | 'reportLostBuild'
  /** The notification says that the work of this run is never done. */
  | 'reportDisplaced'
  /** The notification is about all the runs that were replaced in a row. */
  | 'reportRepeated'
  /** Nobody is notified. */
  | 'silent';

export function decideReplacedRun(facts: ReplacedRunFacts): ReplacedRunOutcome {
  if (facts.isLostBuild()) return 'reportLostBuild';
  if (facts.kind === 'manual') return 'silent';
  // The runs of a schedule all do the same work, but those of deliveries and files may not.
  if (facts.kind !== 'schedule' && facts.replacesOnOverlap() && facts.isFollowedByOtherWork())
    return 'reportDisplaced';
  return facts.isRepeatedlyReplaced() ? 'reportRepeated' : 'silent';
}
