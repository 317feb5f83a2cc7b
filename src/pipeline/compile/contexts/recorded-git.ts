/** Chooses the git facts that are recorded with a run. */
import type { GitFacts } from '../../../records/run.ts';
import type { KnownGit } from '../../expressions/git-values.ts';
import type { GitReader } from '../../git/reader.ts';
import type { Pipeline } from '../../model.ts';

/**
 * Adds the default branch if the run reads its dependency caches, or compares with it.
 * @throws GitFailure
 */
export async function recordedGit(
  { modules, gitBase }: Pipeline,
  known: KnownGit | undefined,
  reader: GitReader,
): Promise<GitFacts | undefined> {
  if (known === undefined) return undefined;
  const { lastPassed: _unrecorded, ...git } = known;
  if (git.commit === '' || git.defaultBranch !== undefined) return git;
  const hasCaches = modules.some(({ caches }) => caches.length > 0);
  const defaultBranch = hasCaches || gitBase === true ? await reader.defaultBranch() : '';
  return defaultBranch === '' ? git : { ...git, defaultBranch };
}
