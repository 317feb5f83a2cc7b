/** Compiles the default branch of a followed repository, without starting a run. */
import type { BuildOutcome, FollowedRepository } from '../../../../ports/repositories.ts';
import type { BuildEvent } from '../../../../records/automation/repository.ts';
import type { GitRepositories } from '../git/git-repositories.ts';
import { withAllModules } from './placeable-builds.ts';

/** The time that all the fetches of one check share. */
const CHECK_MS_MAX = 60_000;

/** Resolves to undefined if the repository cannot be read in time. */
export type TryDefaultBranch = (
  repository: FollowedRepository,
  event: BuildEvent,
) => Promise<BuildOutcome | undefined>;

export function defaultBranchTrials(
  repositories: Pick<GitRepositories, 'prepare'>,
): TryDefaultBranch {
  const signal = AbortSignal.timeout(CHECK_MS_MAX);
  return async ({ trigger, settings }, event) => {
    const request = {
      trigger,
      settings,
      event,
      revision: { ref: 'HEAD', commit: '' },
      previous: '',
    };
    const prepared = await repositories
      .prepare(withAllModules(request), signal)
      .catch(() => undefined);
    return prepared?.outcome;
  };
}
