import type { GitFacts } from '../../core/cell/spec/types.ts';
import { pullRequestText } from '../../core/text/repository.ts';
import { oneLine } from './format.ts';

/** Describes the checkout of a run, such as `git: branch main, commit 3f2a9c1b7d40, dirty`. */
export function gitLine({ branch, tag, commit, dirty, event, pullRequest }: GitFacts): string {
  const detached = event === undefined ? ['detached HEAD'] : [];
  const parts = [
    ...(pullRequest === undefined ? [] : [`pull request ${pullRequestText(pullRequest)}`]),
    ...(branch === '' ? detached : [`branch ${branch}`]),
    ...(tag === '' ? [] : [`tag ${tag}`]),
    commit === '' ? 'no commits' : `commit ${commit.slice(0, 12)}`,
    ...(event === undefined ? [dirty ? 'dirty' : 'clean'] : []),
  ];
  return oneLine(`git: ${parts.join(', ')}`);
}
