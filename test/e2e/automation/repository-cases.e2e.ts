/** One node polls a real Gitea, in the situations where a change could go untested. */
import assert from 'node:assert/strict';
import { setTimeout as pause } from 'node:timers/promises';
import type { TriggerJson } from '../../../src/features/triggers/http/trigger-views.ts';
import { checkout, commit, git, home, skip } from '../../pipeline/git/checkout.ts';
import { startWebhook } from '../../support/receivers.ts';
import { runCli } from '../support/cli.ts';
import { startGitea, withoutGitea } from '../support/gitea.ts';
import { scenario } from '../support/scenario.ts';
import { PATIENCE_MS, until } from '../support/until.ts';

/** Most requests start git in Gitea, so they are sent less often than other checks. */
const REQUEST_EVERY_MS = 500;
const POLL_MS = 2000;
/** One status can take a first fetch, the start of the compiler and a run. */
const WAIT_MS_MAX = 4 * PATIENCE_MS;
/** Lets Gitea mirror one of its own repositories. */
const LOCAL_MIRRORS = '[migrations]\nALLOW_LOCALNETWORKS = true\n';

function pipeline(command: string, on = 'push'): string {
  return `on: ${on}\nsource: .\nmodules: { test: { run: "${command}" } }\n`;
}

function eventually(what: string, attempt: () => Promise<unknown>): Promise<boolean> {
  const check = async (): Promise<boolean> => {
    await pause(REQUEST_EVERY_MS);
    await attempt();
    return true;
  };
  return until(what, check, WAIT_MS_MAX);
}

const setup = { size: 1, env: { PATH: '/usr/bin:/bin' }, skip: skip || withoutGitea || undefined };

scenario('every change on Gitea is tested or notified', setup, async (cluster, step, t) => {
  const gitea = await startGitea(LOCAL_MIRRORS);
  t.after(() => gitea.stop());
  const { owner } = gitea;
  const node = cluster.alive[0]!;
  const directory = await home(t);

  const ask = async (method: string, path: string, body?: object): Promise<void> => {
    const reply = await node.ask(method, `/api/v1/${path}`, body, {}, WAIT_MS_MAX);
    assert.ok(reply.status < 300, JSON.stringify(reply.body));
  };
  const follow = (repository: string, more = {}): Promise<void> =>
    ask('POST', 'triggers:follow', {
      url: `${gitea.url}/team/${repository}.git`,
      forge: 'gitea',
      tokenSecret: 'TOKEN',
      pollMs: POLL_MS,
      ...more,
    });
  const unfollow = (trigger: string): Promise<void> => ask('DELETE', `triggers/${trigger}`);
  /** Creates an empty private repository, and a checkout with its first commit. */
  const create = async (name: string, files: Record<string, string>) => {
    await owner.api('POST', '/user/repos', { name, private: true, default_branch: 'main' });
    const work = checkout(directory, name, files);
    const push = (branch: string, changes?: Record<string, string>): string => {
      if (changes !== undefined) commit(work, changes);
      git(work, 'push', '-q', owner.remote(`team/${name}`), `HEAD:refs/heads/${branch}`);
      return git(work, 'rev-parse', 'HEAD');
    };
    return { work, push };
  };
  /** Waits until a commit has exactly these statuses. */
  const shows = (repository: string, sha: string, wanted: Record<string, string>) =>
    eventually(`the statuses in ${repository}`, async () => {
      const all = await gitea.statuses(`team/${repository}`, sha);
      const found = Object.fromEntries(all.map(({ context, status }) => [context, status]));
      assert.deepEqual(found, wanted, JSON.stringify(all));
    });

  await ask('PUT', 'secrets/TOKEN', { value: owner.token });
  const app = await create('app', { 'skein.yaml': pipeline('true') });

  await step('runs the first push to an empty repository', async () => {
    await follow('app');
    await shows('app', app.push('main'), { 'skein/app/push': 'success' });
    await unfollow('app');
  });

  await step('runs the commit that a mirror has fetched', async () => {
    await owner.api('POST', '/repos/migrate', {
      clone_addr: `${gitea.url}/team/app.git`,
      auth_token: owner.token,
      repo_name: 'copy',
      mirror: true,
    });
    await follow('copy');
    const sha = app.push('main', { word: 'mirrored' });
    await owner.api('POST', '/repos/team/copy/mirror-sync');
    await shows('copy', sha, { 'skein/copy/push': 'success' });
    await unfollow('copy');
  });

  await step('follows a repository whose pull requests are turned off', async () => {
    await owner.api('PATCH', '/repos/team/app', { has_pull_requests: false });
    await assert.rejects(owner.api('GET', '/repos/team/app/pulls'), /404/);
    await follow('app');
  });

  await step('fetches a private submodule that has been renamed', async () => {
    const pinned = (await create('lib', { version: 'pinned' })).push('main');
    await owner.api('PATCH', '/repos/team/lib', { name: 'library' });
    git(app.work, 'update-index', '--add', '--cacheinfo', `160000,${pinned},lib`);
    const sha = app.push('main', {
      '.gitmodules': '[submodule "lib"]\npath = lib\nurl = ../lib.git\n',
      'skein.yaml': pipeline('grep pinned lib/version'),
    });
    await shows('app', sha, { 'skein/app/push': 'success' });
  });

  await step('notifies of an expired token, and runs the missed push with a new one', async () => {
    const receiver = await startWebhook(t);
    const command = ['notify', 'add', 'team', `http://${receiver.host}/`];
    const added = await runCli(cluster, [...command, '--data-dir', node.dataDir]);
    assert.equal(added.code, 0, added.stderr);
    const expired = owner.token;
    await owner.replaceToken();
    const sha = app.push('main', { word: 'missed' });
    const { body } = await until('the notification', () => receiver.received[0], WAIT_MS_MAX);
    assert.match(String(body['title']), /^Trigger app /);
    assert.match(JSON.stringify(body), /rejected the credentials/);
    assert.ok(!JSON.stringify(body).includes(expired));
    await ask('PUT', 'secrets/TOKEN', { value: owner.token });
    await shows('app', sha, { 'skein/app/push': 'success' });
    await unfollow('app');
  });

  const part = (name: string): string =>
    pipeline(`grep good ${name}/code`, `{ pull-request: { branches: main, paths: ${name}/** } }`);
  const mono = await create('mono', {
    'web.yaml': part('web'),
    'api.yaml': part('api'),
    'web/code': 'good',
    'api/code': 'good',
  });
  const [WEB, API] = ['skein/web/pull-request', 'skein/api/pull-request'];

  await step('runs a pull request again when its base changes', async () => {
    mono.push('main');
    mono.push('stack');
    await follow('mono', { name: 'web', file: 'web.yaml' });
    const sha = mono.push('topic', { 'web/code': 'bad' });
    await owner.api('POST', '/repos/team/mono/pulls', { title: 'A', head: 'topic', base: 'stack' });
    await eventually('the filter', async () => {
      const trigger = await node.get<TriggerJson>('/api/v1/triggers/web');
      assert.match(JSON.stringify(trigger), /does not select the branch stack/);
    });
    await owner.api('PATCH', '/repos/team/mono/pulls/1', { base: 'main' });
    await shows('mono', sha, { [WEB]: 'failure' });
  });

  await step('lets Gitea merge into a monorepo once the changed part passes', async () => {
    await follow('mono', { name: 'api', file: 'api.yaml', passFiltered: true });
    await owner.api('POST', '/repos/team/mono/branch_protections', {
      rule_name: 'main',
      enable_status_check: true,
      status_check_contexts: [WEB, API],
    });
    const merge = () => owner.api('POST', '/repos/team/mono/pulls/1/merge', { Do: 'merge' });
    await eventually('the refusal', () => assert.rejects(merge(), /required status checks/i));
    const sha = mono.push('topic', { 'web/code': 'good again' });
    await shows('mono', sha, { [WEB]: 'success', [API]: 'success' });
    await eventually('the merge', merge);
  });
});
