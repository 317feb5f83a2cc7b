/** One node follows a real git repository, with a scripted server in place of GitHub's API. */
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import type { RunListJson } from '../../../src/http/views/run-lists.ts';
import { serve as serveApi } from '../../features/repositories/io/forges/support.ts';
import { checkout, commit, git, home, skip } from '../../pipeline/git/checkout.ts';
import { serve as serveGit } from '../../pipeline/git/server.ts';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';
import { PATIENCE_MS, until } from '../support/until.ts';

/** One run can take a first fetch and the start of the compiler. */
const WAIT_MS_MAX = 4 * PATIENCE_MS;
const PIPELINE = `on: { push: { branches: main }, pull-request: { branches: release/1 } }
modules: { test: { run: "true" } }
`;

const setup = { size: 1, env: { PATH: '/usr/bin:/bin' }, skip: skip || undefined };

scenario('CI with a stand-in for GitHub', setup, async (cluster, step, t) => {
  const node = cluster.alive[0]!;
  const directory = await home(t);
  mkdirSync(`${directory}/team`);
  const app = checkout(`${directory}/team`, 'app', { 'skein.yaml': PIPELINE });
  git(app, 'branch', 'release/1');
  // With this limit, a second anonymous listing is due after an hour.
  const { api, calls } = await serveApi(t, ({ url }) =>
    url.includes('/pulls') ? [200, [], { 'x-ratelimit-limit': '2' }] : [200, { statuses: [] }],
  );
  const follow = async (server: string, more = {}): Promise<void> => {
    const settings = { url: `${server}/team/app`, forge: 'github', forgeApi: api, pollMs: 1000 };
    const reply = await node.ask(
      'POST',
      '/api/v1/triggers:follow',
      { ...settings, ...more },
      {},
      WAIT_MS_MAX,
    );
    assert.ok(reply.status < 300, JSON.stringify(reply.body));
  };
  const push = (word: string): string => {
    commit(app, { word });
    return git(app, 'rev-parse', 'HEAD');
  };
  const runsOf = async (sha: string): Promise<RunListJson['runs']> =>
    (await node.get<RunListJson>(`/api/v1/runs?commit=${sha}`)).runs;

  await step('polls branches without using up the anonymous limit', async () => {
    await follow(await serveGit(t, directory, undefined));
    const requests: number[] = [];
    for (const word of ['one', 'two']) {
      const sha = push(word);
      await until('the run', async () => (await runsOf(sha))[0], WAIT_MS_MAX);
      requests.push(calls.length);
    }
    assert.equal(requests[1], requests[0]);
    assert.doesNotMatch(JSON.stringify(await node.get('/api/v1/triggers/app')), /not listed/);
    await node.ask('DELETE', '/api/v1/triggers/app');
  });

  await step('gives a commit in the merge queue the check of a pull request', async () => {
    await node.ask('PUT', '/api/v1/secrets/TOKEN', { value: 'the-token' });
    await follow(await serveGit(t, directory, 'x-access-token:the-token'), {
      tokenSecret: 'TOKEN',
    });
    git(app, 'checkout', '-q', '--detach');
    const sha = push('queued');
    const head = `gh-readonly-queue/release/1/pr-7-${git(app, 'rev-parse', 'release/1')}`;
    git(app, 'branch', head);
    const passed = await until(
      'the status',
      () => calls.find(({ url, body }) => url.endsWith(sha) && body['state'] === 'success'),
      WAIT_MS_MAX,
    );
    assert.equal(passed.body['context'], 'skein/app/pull-request');

    const run = (ref: string) =>
      runCli(cluster, ['trigger', 'run', 'app', '--ref', ref, '--data-dir', node.dataDir]);
    assert.match((await run('pull/7')).stderr, /no branch, tag or open pull request/);
    const repeated = await run(`refs/${head}`);
    assert.equal(repeated.code, 0, repeated.stderr);
    const pullRequest = { number: 7, head, base: 'release/1', isFork: false };
    const runs = await runsOf(sha);
    assert.deepEqual(
      runs.map((one) => one.git?.pullRequest),
      [pullRequest, pullRequest],
    );
  });
});
