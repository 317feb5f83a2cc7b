/** Tests the advice for a node that has no git. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { follower } from '../../../../../src/features/repositories/io/follow.ts';
import { GitRepositories } from '../../../../../src/features/repositories/io/git/git-repositories.ts';
import type { TriggerApi } from '../../../../../src/runtime/api.ts';
import { temporaryFolder } from '../../../../executor/harness.ts';

test('following a repository without git advises installing it', async (t) => {
  const directory = temporaryFolder(t);
  const { PATH } = process.env;
  const secretOf = async (): Promise<string> => '';
  const repositories = new GitRepositories({
    directory,
    compile: () => assert.fail('nothing can be fetched'),
    secretOf,
  });
  t.after(() => repositories.close());
  const follow = follower({
    triggers: {} as TriggerApi,
    repositories,
    cluster: { nodes: async () => [], findTools: async () => [] },
    secrets: { limitOf: async () => undefined },
    secretOf,
    urls: () => ({}),
  });
  process.env['PATH'] = directory;
  const followed = follow({ url: `file://${directory}/app.git` }, '').finally(() => {
    process.env['PATH'] = PATH;
  });
  await assert.rejects(followed, {
    message: /git is not installed/,
    data: { hint: 'Install git on the nodes.' },
  });
});
