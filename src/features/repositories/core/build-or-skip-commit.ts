/**
 * Decides whether a reported commit is built, skipped or superseded. A report is only a hint,
 * because it may be late or repeated. The head, which is the commit that the Git server has for
 * the ref, counts for more. `settle.ts` gathers the facts and applies the outcome. A commit that is
 * to be built is still skipped if markers (`judge-push.ts`) or a filter exclude it.
 */

export interface CommitFacts {
  /** How the head compares with the commit. It is `other` for a deleted ref too. */
  readonly head: 'same' | 'other' | 'unknown';
  /** Whether the commit could not be fetched, or its pipeline file is invalid. */
  readonly hasProblem: boolean;
  /** Whether it is the last commit that was handled for its ref. The first listing handles no commit. */
  readonly isLastHandled: boolean;
  /** Whether it has had a run for this ref, or is among the ref's earlier commits. */
  readonly wasSeen: boolean;
  /**
   * Whether the ref has handled commits that may be newer than its last one, as after a merge,
   * and whether this commit is one of them.
   */
  readonly unordered: 'none' | 'others' | 'thisCommit';
  /** Whether the ref is a pull request, not from a fork, that is not recorded as open. */
  readonly isClosedPullRequest: boolean;
  /** Whether its push has directly replaced the last handled commit. */
  readonly replacesLast: boolean;
  /** Whether queued pushes lead from it to a head that has no run yet. This scans all runs. */
  readonly leadsToUnbuiltHead: () => boolean;
}

export type CommitOutcome =
  /** The commit becomes the ref's newest one, and is built. */
  | 'build'
  /** The commit is built, but the ref's last one may be newer. */
  | 'buildUnordered'
  /** The commit is skipped, and the history names the head that has superseded it. */
  | 'supersede'
  /** The commit is skipped, and the history records the failed fetch. */
  | 'recordFailure'
  /** The commit is not built again, but is now known to be the ref's newest one. */
  | 'confirmHead'
  /** Nothing is built or recorded. */
  | 'ignore';

export interface RepeatFacts extends Pick<CommitFacts, 'head' | 'isLastHandled'> {
  /** Whether it is a pull request that was last handled for another base. */
  readonly isRetargeted: boolean;
  /** Whether an earlier fetch of it has given up. */
  readonly isUnfetched: boolean;
  /** Whether a force-push has gone back to it from a commit whose fetch has given up. */
  readonly undoesUnfetched: boolean;
}

/** Decides whether a commit is built although it was handled. With `asUsual`, `decideCommit` decides. */
export function decideRepeat(
  facts: RepeatFacts,
): 'build' | 'buildUnordered' | 'ignore' | 'asUsual' {
  const { head, isRetargeted, isUnfetched } = facts;
  if (head === 'other') return 'asUsual';
  if (head === 'same')
    return isRetargeted || isUnfetched || facts.undoesUnfetched ? 'build' : 'asUsual';
  // The status for the old base must not outlast a failed fetch.
  if (isRetargeted && facts.isLastHandled) return 'buildUnordered';
  // The first failure has been reported.
  return isUnfetched ? 'ignore' : 'asUsual';
}

export function decideCommit(facts: CommitFacts): CommitOutcome {
  const { head, hasProblem, isLastHandled, wasSeen, unordered } = facts;
  const isHead = head === 'same';

  // If the Git server cannot be reached, a redelivery looks like a force-push. The commit
  // keeps its status.
  if ((isLastHandled || wasSeen) && head === 'unknown' && hasProblem) return 'recordFailure';
  if (isLastHandled) return isHead && unordered !== 'none' ? 'confirmHead' : 'ignore';
  if (unordered === 'thisCommit') return isHead ? 'confirmHead' : 'ignore';
  if (wasSeen && !isHead) return 'ignore';
  // The ref of a pull request outlasts it, so a late delivery looks like a reopening.
  if (wasSeen && facts.isClosedPullRequest) return 'confirmHead';
  // The head is built even if it was seen before, because a force-push has returned to it.
  if (isHead) return 'build';

  const isNext = isNextCommit(facts);
  if (head === 'unknown') return isNext ? 'build' : 'buildUnordered';
  return isNext && facts.leadsToUnbuiltHead() ? 'build' : 'supersede';
}

/** Whether the commit is known to follow every commit that was handled for its ref. */
export function isNextCommit({ replacesLast, unordered }: CommitFacts): boolean {
  return replacesLast && unordered === 'none';
}
