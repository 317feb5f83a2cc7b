/** Tests the command that `skein runs rerun` suggests for a build of a followed repository. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { latestBuildCommand } from '../../../../src/cli/commands/rerun.ts';

test('a rerun names the trigger and the ref that build the latest commit', () => {
  const pullRequest = { number: 7, head: 'fix', base: 'main', isFork: false };
  for (const [git, ref] of [
    [{ event: 'push', branch: 'main' }, 'push:refs/heads/main'],
    [{ event: 'tag', tag: 'v1' }, 'push:refs/tags/v1'],
    [{ event: 'manual', branch: 'a;b' }, "'refs/heads/a;b'"],
    [{ event: 'pull-request', pullRequest }, 'pull/7'],
  ] as const)
    assert.equal(
      latestBuildCommand({ branch: '', tag: '', ...git }, 'app'),
      `skein trigger run app --ref ${ref}`,
    );
});
