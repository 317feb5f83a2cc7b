/** Tests which filtered pull requests pass, with real git, and what the forge is sent. */
import assert from 'node:assert/strict';
import { symlinkSync } from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { settingsOf } from '../../../../src/features/repositories/io/follow-settings.ts';
import { GitRepositories } from '../../../../src/features/repositories/io/git/git-repositories.ts';
import { SubmissionThreads } from '../../../../src/http/submissions/threads.ts';
import { DryRunUploads } from '../../../../src/io/blobs/uploads.ts';
import { checkout, commit, git, home, skip } from '../../../pipeline/git/checkout.ts';
import { send, serve } from './forges/support.ts';

function pipeline(paths: string): Record<string, string> {
  const on = `{ pull-request: { branches: [main], paths: ["${paths}"] }, expect: 26h }`;
  return { 'skein.yaml': `on: ${on}\nmodules: { a: { run: "true" } }\n` };
}

test('a status without a run says so, and has no link', async (t) => {
  const { forge, calls } = await serve(t, () => [200, { statuses: [] }]);
  await send(forge('gitea'), 'token', { runId: '', shortId: '', reason: 'no match' });
  assert.deepEqual(calls.at(-1)!.body, {
    state: 'success',
    context: 'skein/app/push',
    description: 'Not run: no match',
  });
});

test(
  "only the path filter of its base passes a fork's pull request [full]",
  { skip },
  async (t) => {
    const directory = await home(t);
    const app = checkout(directory, 'app', pipeline('old/**'));
    symlinkSync('skein.yaml', path.join(app, 'link.yaml'));
    git(app, 'add', 'link.yaml');
    commit(app, pipeline('api/**'));
    git(app, 'branch', 'dev');
    const threads = new SubmissionThreads({ place: new DryRunUploads() });
    const node = new GitRepositories({
      directory: path.join(directory, 'node'),
      compile: (task) => threads.compileCommit(task),
      secretOf: async () => '',
    });
    node.start();
    t.after(() => {
      node.close();
      threads.close();
    });
    const change = (files: Record<string, string>, from = 'main'): void => {
      git(app, 'checkout', '-q', '--detach', from);
      commit(app, files);
    };
    const prepare = ({
      base = 'main',
      file = 'skein.yaml',
      passFiltered = true,
      expectMs = 60_000,
    } = {}) => {
      const ref = 'refs/pull/7/head';
      git(app, 'update-ref', ref, 'HEAD');
      const pullRequest = { number: 7, head: 'fix', base, isFork: true };
      return node.prepare({
        trigger: { name: 'app', id: '', version: '' },
        settings: { ...settingsOf({ url: app, file }, undefined), passFiltered },
        event: 'pull-request',
        revision: { ref, commit: git(app, 'rev-parse', ref), pullRequest },
        previous: '',
        expectMs,
      });
    };
    const verdict = async (options?: Parameters<typeof prepare>[0]): Promise<string> => {
      const { outcome } = await prepare(options);
      return 'isPassed' in outcome ? 'passed' : outcome.type;
    };

    change({ 'web/a': '1' });
    assert.equal(await verdict(), 'passed');
    assert.equal(await verdict({ passFiltered: false }), 'ignored');
    assert.equal(await verdict({ base: 'dev' }), 'ignored');
    assert.equal(await verdict({ file: 'missing.yaml' }), 'ignored');

    await t.test('`on.expect` names the flag until the trigger has it', async () => {
      assert.match((await prepare()).warnings.join(), /--expect 26h$/);
      assert.deepEqual((await prepare({ expectMs: 26 * 3_600_000 })).warnings, []);
    });

    await t.test('an edited or outdated filter does not pass', async () => {
      change({ 'api/a': '1', ...pipeline('none/**') });
      assert.equal(await verdict(), 'run');
      assert.equal(await verdict({ file: 'link.yaml' }), 'run');
      change({ 'api/a': '1' }, 'main~');
      assert.equal(await verdict(), 'run');
      change({ 'skein.yaml': 'modules: 1' });
      assert.equal(await verdict(), 'invalid');
    });

    await t.test('a change with [skip ci] does not pass, even next to a filtered one', async () => {
      for (const isLast of [true, false]) {
        change({ 'web/a': '1' });
        commit(app, { 'api/a': '1' });
        git(app, 'commit', '-q', '--amend', '-m', 'Break it [skip ci]');
        if (!isLast) commit(app, { 'web/b': '1' });
        assert.notEqual(await verdict(), 'passed');
      }
    });
  },
);
