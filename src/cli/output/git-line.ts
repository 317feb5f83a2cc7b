import type { GitFacts } from '../../core/cell/spec/types.ts';
import { oneLine } from './format.ts';

/** Describes the checkout of a run, such as `git: branch main, commit 3f2a9c1b7d40, dirty`. */
export function gitLine({ branch, tag, commit, dirty }: GitFacts): string {
  const parts = [
    branch === '' ? 'detached HEAD' : `branch ${branch}`,
    ...(tag === '' ? [] : [`tag ${tag}`]),
    commit === '' ? 'no commits' : `commit ${commit.slice(0, 12)}`,
    dirty ? 'dirty' : 'clean',
  ];
  return oneLine(`git: ${parts.join(', ')}`);
}
