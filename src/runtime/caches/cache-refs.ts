/** Chooses the refs between which dependency caches flow, following the rules of GitHub Actions. */
import type { GitFacts } from '../../records/run.ts';

/**
 * Returns a run's own ref, the base of its pull request, and the default branch. The list is empty
 * for a run without a ref.
 */
export function cacheRefsOf(git: GitFacts | undefined): string[] {
  if (git === undefined) return [];
  const { branch, tag, ref = '', pullRequest, defaultBranch = '' } = git;
  const own = ref || (branch === '' ? tag && `refs/tags/${tag}` : `refs/heads/${branch}`);
  if (own === '') return [];
  const bases = [pullRequest?.base ?? '', defaultBranch].filter((name) => name !== '');
  return [...new Set([own, ...bases.map((name) => `refs/heads/${name}`)])];
}
