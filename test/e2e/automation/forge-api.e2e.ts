/** Checks the forge adapter against the API and the deliveries of a real Gitea. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';
import { isDeepStrictEqual, promisify } from 'node:util';
import { forgeOf } from '../../../src/features/repositories/io/forges/forge-of.ts';
import { listPullRequests } from '../../../src/features/repositories/io/forges/pull-requests.ts';
import { revisionsOfDelivery } from '../../../src/features/repositories/io/forges/revisions.ts';
import type { Revision } from '../../../src/records/automation/repository.ts';
import { send, serve, signal } from '../../features/repositories/io/forges/support.ts';
import { startGitea, withoutGitea } from '../support/gitea.ts';
import { until } from '../support/until.ts';

test(
  'reads the revisions of a real Gitea, and sets its statuses',
  { skip: withoutGitea },
  async (t) => {
    const gitea = await startGitea('[api]\nMAX_RESPONSE_ITEMS = 2\n');
    t.after(() => gitea.stop());
    const cwd = mkdtempSync(join(tmpdir(), 'skein-forge-'));
    t.after(() => rmSync(cwd, { recursive: true, force: true }));
    const git = async (line: string): Promise<string> => {
      const words = `-c user.name=a -c user.email=a@example.test ${line}`.split(' ');
      const env = { PATH: process.env['PATH'], HOME: cwd };
      return (await promisify(execFile)('git', words, { cwd, env })).stdout.trim();
    };
    const { owner } = gitea;
    const stranger = await gitea.addUser('stranger');
    const forge = forgeOf(`${gitea.url}/team/app.git`, 'gitea')!;
    const hook = await serve(t, () => [200]);
    const delivered = (wanted: Revision) =>
      until(`${wanted.ref} is delivered`, () => {
        const all = hook.calls.flatMap<Revision | string>(({ headers, body }) =>
          revisionsOfDelivery(forge, String(headers['x-gitea-event']), body),
        );
        assert.ok(
          all.some((one) => isDeepStrictEqual(one, wanted)),
          JSON.stringify(all),
        );
        return true;
      });
    await owner.api('POST', '/user/repos', { name: 'app', auto_init: true });
    await owner.api('POST', '/repos/team/app/hooks', {
      type: 'gitea',
      active: true,
      events: ['push', 'delete', 'pull_request'],
      config: { url: hook.api, content_type: 'json' },
    });
    await git(`clone ${owner.remote('team/app')} .`);
    await git('commit --allow-empty -m change');
    await git('tag -a v1 -m release');
    const commit = await git('rev-parse HEAD');
    await git('push origin HEAD:refs/heads/topic v1');
    await delivered({ ref: 'refs/heads/topic', commit });
    await delivered({ ref: 'refs/tags/v1', commit });

    const proposal = { title: 'change', base: 'main' };
    await owner.api('POST', '/repos/team/app/pulls', { ...proposal, head: 'topic' });
    await stranger.api('POST', '/repos/team/app/forks', {});
    await stranger.api('POST', '/repos/team/app/pulls', { ...proposal, head: 'stranger:topic' });
    await git(`push ${stranger.remote('team/app')} HEAD:refs/for/main/topic`);
    const pull = (number: number, head: string, isFork: boolean): Revision => ({
      ref: `refs/pull/${number}/head`,
      commit,
      pullRequest: { number, head, base: 'main', isFork },
    });
    const open = [
      pull(1, 'topic', false),
      pull(2, 'topic', true),
      pull(3, 'refs/pull/3/head', true),
    ];
    for (const one of open) await delivered(one);
    assert.deepEqual(await listPullRequests(forge, '', signal), open);
    await stranger.api('DELETE', '/repos/stranger/app');
    await delivered({ ...open[1]!, commit: '' });
    await owner.api('PATCH', '/repos/team/app/pulls/1', { state: 'closed' });
    await delivered({ ...open[0]!, commit: '' });
    assert.deepEqual(await listPullRequests(forge, owner.token, signal), [open[2]]);
    await git('push origin :topic :v1');
    await delivered({ ref: 'refs/heads/topic', commit: '' });
    await delivered({ ref: 'refs/tags/v1', commit: '' });

    const revision = { ref: 'refs/heads/topic', commit };
    for (const [shortId, state, id, status] of [
      ['a1', 'running', 1, 'pending'],
      ['a1', 'failed', 2, 'failure'],
      ['a1', 'failed', 2, 'failure'],
      ['a1', 'running', 2, 'failure'],
      ['a2', 'running', 3, 'pending'],
      ['a2', 'cancelled', 4, 'error'],
      ['a3', 'succeeded', 5, 'success'],
    ] as const) {
      assert.deepEqual(await send(forge, owner.token, { revision, shortId, state }), {
        type: 'delivered',
      });
      assert.partialDeepStrictEqual(await gitea.statuses('team/app', commit), [
        { id, status, context: 'skein/app/push', target_url: 'https://ci.test/runs/a1-b2' },
      ]);
    }
    for (const token of [stranger.token, 'ab'.repeat(20)]) {
      const result = JSON.stringify(await send(forge, token, { revision }));
      assert.match(result, /"retry".*answered 40[13] .*check the token/);
      assert.ok(!result.includes(token));
    }
  },
);
