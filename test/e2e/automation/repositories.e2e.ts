/** Three nodes follow a repository on a real Gitea. Every result is read from Gitea's API. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import type { TriggerJson } from '../../../src/features/triggers/http/trigger-views.ts';
import type { RunListJson } from '../../../src/http/views/run-lists.ts';
import { checkout, commit, git, home, skip, write } from '../../pipeline/git/checkout.ts';
import { runCli } from '../support/cli.ts';
import type { Cluster } from '../support/cluster.ts';
import { startGitea, withoutGitea } from '../support/gitea.ts';
import { scenario } from '../support/scenario.ts';
import { PATIENCE_MS, until } from '../support/until.ts';

const HOOK_SECRET = 'a-secret-that-only-gitea-knows';
/** Reading a status starts git in Gitea, so it is done less often than other checks. */
const STATUS_EVERY_MS = 500;
/** One status can take an election, a first fetch, the start of the compiler and a run. */
const STATUS_MS_MAX = 4 * PATIENCE_MS;

/**
 * Returns a pipeline that notes in the ledger its version, and any other that its cache has. A saved
 * cache never changes, so the fork gets a key that no earlier run has used.
 */
function pipeline({ ledger }: Cluster, version: string, deploysIf = "git.event == 'tag'") {
  return {
    'skein.yaml': `name: ci
source: word.txt
modules:
  test:
    cache: { key: ${version === 'v2' ? 'early' : 'late'}, paths: [deps] }
    run: |
      mkdir -p deps && touch deps/${version}
      echo $(ls deps) "$(cat word.txt) \${{ git.event }} [\${{ git.branch }}]" >> ${ledger}
  deploy:
    needs: test
    if: ${deploysIf}
    env: { KEY: "\${{ secrets.KEY }}" }
    run: echo "deployed with $KEY" >> ${ledger}
`,
  };
}

function optionsOf({ root }: Cluster) {
  return { args: ['--hook-port', '0'], env: { PATH: `${root}/bin:/usr/bin:/bin` } };
}

/** Starts three nodes whose fetches wait while the file `hold` exists. */
async function startNodes(cluster: Cluster): Promise<void> {
  const { root } = cluster;
  const real = execFileSync('sh', ['-c', 'command -v git'], { encoding: 'utf8' }).trim();
  write(root, {
    'bin/git': `#!/bin/sh
      case " $* " in *" fetch "*)
        while [ -e ${root}/hold ]; do : > ${root}/held; sleep 0.1; kill -0 $PPID || exit 1; done
      esac
      exec ${real} "$@"`,
  });
  chmodSync(join(root, 'bin/git'), 0o755);
  const options = optionsOf(cluster);
  const first = await cluster.launch('n0', { ...options, bootstrap: [] });
  await until('the first node', () => first.event('leader-elected'));
  for (const name of ['n1', 'n2']) await cluster.launch(name, options);
  await cluster.ready();
}

/** Receives Gitea's deliveries, so that the test decides when they reach the leader. */
async function startRelay(t: TestContext, cluster: Cluster) {
  const received: { body: string; headers: Record<string, string> }[] = [];
  const server = createServer((request, response) => {
    const kept = Object.entries(request.headers).filter(([name]) => /^x-|-type$/.test(name));
    const headers = Object.fromEntries(kept) as Record<string, string>;
    void text(request).then(
      (body) => response.end(String(received.push({ body, headers }))),
      () => undefined,
    );
  }).listen(0, '127.0.0.1');
  t.after(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    /** Forwards the first delivery of an event that contains `part`, and returns the HTTP status. */
    async deliver(event: string, part: string): Promise<number> {
      const delivery = await until(`a ${event} delivery with ${part}`, () =>
        received.find(
          ({ headers, body }) => headers['x-gitea-event'] === event && body.includes(part),
        ),
      );
      const url = String((await cluster.leader()).event('node-started')!['hookUrl']);
      const response = await fetch(`${url}/hooks/app`, { method: 'POST', ...delivery });
      assert.ok(response.ok, await response.text());
      return response.status;
    },
  };
}

// With the timing of tests, a busy machine replaces the leader, which restarts its fetches.
const setup = { profile: 'default', skip: skip || withoutGitea || undefined } as const;

scenario('CI with Gitea', setup, async (cluster, step, t) => {
  const gitea = await startGitea();
  t.after(() => gitea.stop());
  const { owner } = gitea;
  const work = checkout(await home(t), 'app', { ...pipeline(cluster, 'v1'), 'word.txt': 'one' });
  const push = (branch: string, files = {}, remote = owner.remote('team/app')): string => {
    if (Object.keys(files).length > 0) commit(work, files);
    git(work, 'push', '-q', remote, `HEAD:refs/heads/${branch}`);
    return git(work, 'rev-parse', 'HEAD');
  };
  await owner.api('POST', '/user/repos', { name: 'app', private: true, default_branch: 'main' });
  const baseline = push('main');
  const relay = await startRelay(t, cluster);
  await owner.api('POST', '/repos/team/app/hooks', {
    type: 'gitea',
    active: true,
    events: ['push', 'delete', 'pull_request'],
    config: { url: relay.url, content_type: 'json', secret: HOOK_SECRET },
  });
  await startNodes(cluster);
  const secrets = { TOKEN: owner.token, HOOK: HOOK_SECRET, KEY: 'the-deploy-key' };
  for (const [name, value] of Object.entries(secrets))
    await cluster.alive[0]!.ask('PUT', `/api/v1/secrets/${name}`, { value });

  const skein = async (command: string): Promise<string> => {
    const cli = await runCli(cluster, [
      ...command.split(' '),
      '--data-dir',
      cluster.alive[0]!.dataDir,
    ]);
    assert.equal(cli.code, 0, cli.stderr);
    return cli.stdout + cli.stderr;
  };
  const add = (options: string): Promise<string> =>
    skein(
      `trigger add --repo ${gitea.url}/team/app.git --forge gitea --webhook-secret HOOK --allow-secret KEY=main,tag:v* --web-url https://ci.example.test ${options}`,
    );
  const runsOf = async (sha: string): Promise<RunListJson['runs']> =>
    (await (await cluster.leader()).get<RunListJson>(`/api/v1/runs?commit=${sha}`)).runs;
  const status = (sha: string, event: string, wanted: string) =>
    until(
      `the status ${wanted} for the ${event}`,
      async () => {
        await pause(STATUS_EVERY_MS);
        const all = await gitea.statuses('team/app', sha);
        const found = all.find(({ context }) => context === `skein/app/${event}`);
        assert.equal(found?.status, wanted, JSON.stringify(all));
        return found;
      },
      STATUS_MS_MAX,
    ).catch(async (cause: unknown) => {
      throw new Error(`${String(cause)}\n${await skein('trigger view app')}`, { cause });
    });
  /** Returns the new lines of the ledger. A slow node may lose a module, which then runs again. */
  const noted = (): string[] => {
    const lines = existsSync(cluster.ledger)
      ? readFileSync(cluster.ledger, 'utf8').split('\n')
      : [];
    rmSync(cluster.ledger, { force: true });
    return [...new Set(lines.slice(0, -1))];
  };
  let changed = '';

  await step('registers the repository only with a working token', async () => {
    await assert.rejects(add('--token-secret KEY'), /SOURCE_FETCH_FAILED/);
    const output = await add('--token-secret TOKEN --poll off');
    assert.match(output, /^Added the trigger app\./);
    assert.match(output, /URL: +http:\S+\/hooks\/app/);
  });

  await step(
    'runs the pushed pipeline, although the leader dies after acknowledging it',
    async () => {
      write(cluster.root, { hold: '' });
      changed = push('main', pipeline(cluster, 'v2'));
      await cluster.ready();
      await relay.deliver('push', changed);
      await until('the fetch', () => existsSync(join(cluster.root, 'held')));
      const leader = await cluster.leader();
      await cluster.kill(leader);
      rmSync(join(cluster.root, 'hold'));
      const { target_url: link } = await status(changed, 'push', 'success');
      assert.equal(link, `https://ci.example.test/runs/${(await runsOf(changed))[0]!.runId}`);
      assert.deepEqual(noted(), ['v2 one push [main]']);
      await cluster.launch(leader.name, optionsOf(cluster));
      await cluster.ready();
      assert.equal(await relay.deliver('push', changed), 200);
    },
  );

  await step('runs an annotated tag with its secret', async () => {
    git(work, 'tag', '-am', 'Release', 'v1.0');
    git(work, 'push', '-q', owner.remote('team/app'), 'v1.0');
    await relay.deliver('push', 'refs/tags/v1.0');
    await status(changed, 'tag', 'success');
    assert.deepEqual(noted(), ['v2 one tag []', 'deployed with the-deploy-key']);
  });

  await step('runs a pull request', async () => {
    const sha = push('feature', { 'word.txt': 'two' });
    await relay.deliver('push', sha);
    await owner.api('POST', '/repos/team/app/pulls', { title: 'A', head: 'feature', base: 'main' });
    await relay.deliver('pull_request', sha);
    for (const event of ['push', 'pull-request']) await status(sha, event, 'success');
    assert.deepEqual(noted().sort(), ['v2 two pull-request []', 'v2 two push [feature]']);
  });

  await step("runs a fork's pull request after its approval, and without secrets", async () => {
    const guest = await gitea.addUser('guest');
    await owner.api('PUT', '/repos/team/app/collaborators/guest', { permission: 'read' });
    await guest.api('POST', '/repos/team/app/forks', {});
    const sha = push('main', pipeline(cluster, 'fork', 'true'), guest.remote('guest/app'));
    await guest.api('POST', '/repos/team/app/pulls', {
      title: 'B',
      head: 'guest:main',
      base: 'main',
    });
    await relay.deliver('pull_request', sha);
    assert.match((await status(sha, 'pull-request', 'pending')).description, /approv/i);
    const asking = await until('the question', async () =>
      (await runsOf(sha)).find(({ approvals }) => approvals),
    );
    assert.deepEqual(noted(), []);
    assert.equal((await runsOf(sha)).length, 1);
    await skein(`runs approve ${asking.runId} approve`);
    await until('the reason', async () =>
      (await status(sha, 'pull-request', 'pending')).description.endsWith(
        'waiting for a node that isolates modules, because the code comes from a fork',
      ),
    );
    const { runId: waiting } = (await runsOf(sha))[0]!;
    assert.match(await skein(`runs view ${waiting}`), /isolation for a fork's code/);
    assert.deepEqual(noted(), []);
    await add('--token-secret TOKEN --poll off --trust-forks');
    await skein(`runs cancel ${waiting}`);
    await skein(`runs rerun -d ${waiting}`);
    await status(sha, 'pull-request', 'failure');
    assert.deepEqual(noted(), ['fork two pull-request []']);
    const view = await skein(`runs view ${(await runsOf(sha))[0]!.runId}`);
    assert.match(view, /git: pull request #2 \(a fork's main into main\), commit/);
    assert.match(view, /a fork gets no secrets, but this reads KEY/);
    const all = await owner.api<{ status: string }[]>('GET', `/repos/team/app/statuses/${sha}`);
    assert.ok(
      all.every((one) => one.status !== 'success'),
      'the approval is no success',
    );
  });

  await step('polls a broken file, and fails its status with the line', async () => {
    assert.match(
      await add('--token-secret TOKEN --poll 3s'),
      /Polling changed from off to every 3 ?s/,
    );
    const sha = push('broken', {
      'skein.yaml': 'name: ci\nmodules:\n  test: { run: make, neds: a }\n',
    });
    assert.match((await status(sha, 'push', 'failure')).description, /skein\.yaml:3/);
    assert.equal(await relay.deliver('push', sha), 200);
  });

  await step("polls a push, which does not see the fork's cache", async () => {
    const sha = push('later', pipeline(cluster, 'v3'));
    await status(sha, 'push', 'success');
    assert.deepEqual(noted(), ['v3 two push [later]']);
    assert.equal(await relay.deliver('push', sha), 200);
  });

  await step('has run each commit once, although it was both polled and delivered', async () => {
    const leader = await cluster.leader();
    await until(
      'an empty queue',
      async () => (await leader.get<TriggerJson>('/api/v1/triggers/app')).repository!.queued === 0,
    );
    const { runs } = await leader.get<RunListJson>('/api/v1/runs');
    assert.deepEqual(
      runs
        .map(
          ({ git: at, phase }) => `${at!.pullRequest?.number ?? (at!.branch || at!.tag)} ${phase}`,
        )
        .sort(),
      // The run of pull request 2 that succeeded is its approval.
      [
        '1 succeeded',
        '2 cancelled',
        '2 failed',
        '2 succeeded',
        'broken failed',
        'feature succeeded',
        'later succeeded',
        'main succeeded',
        'v1.0 succeeded',
      ],
    );
    assert.deepEqual(await gitea.statuses('team/app', baseline), []);
  });
});
