/** Chooses what a push or a pull request is compared with when a user repeats it. */
import type { Push } from '../core/judge-push.ts';
import type { KnownRef } from '../../../records/automation/build-queue.ts';
import type { Revision } from '../../../records/automation/repository.ts';

export function manualPush(known: KnownRef, listed: Revision): Omit<Push, 'revision'> {
  const previous = known.commit === listed.commit ? (known.earlier[0] ?? '') : known.commit;
  if (known.coverage === undefined) return { previous };
  const { verdict, pending } = known.coverage;
  // A commit that has run must be able to run again, whichever earlier change it ran for.
  const hasRun = verdict === listed.commit && known.at > 0;
  const hasSameBase = known.pullRequest?.base === listed.pullRequest?.base;
  const coverage = {
    tested: hasRun || !hasSameBase ? '' : verdict,
    hasUntestedBuild: hasRun || pending.length > 0,
    isOnePush: false,
  };
  return { previous, coverage };
}
