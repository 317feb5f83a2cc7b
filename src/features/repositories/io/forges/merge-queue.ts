/**
 * GitHub's merge queue pushes each candidate to a temporary branch, and waits for the checks that
 * pull requests require. Skein therefore treats that branch as the head of a pull request.
 */
import type { Forge, Revision } from '../../../../records/automation/repository.ts';

const QUEUE_BRANCH = /^refs\/heads\/(gh-readonly-queue\/(.+)\/pr-([1-9]\d{0,8})(?:-[\da-f]+)?)$/;

/**
 * Returns a pull request for each branch of a merge queue. Its ref exists only in Skein, and keeps
 * its runs apart from those of the push and of the original pull request.
 */
export function queuedPullRequests(kind: Forge['kind'], refs: readonly Revision[]): Revision[] {
  if (kind !== 'github') return [];
  return refs.flatMap(({ ref, commit }) => {
    const [, head, base, number] = QUEUE_BRANCH.exec(ref) ?? [];
    if (head === undefined || base === undefined) return [];
    const pullRequest = { number: Number(number), head, base, isFork: false };
    return { ref: `refs/${head}`, commit, pullRequest };
  });
}
