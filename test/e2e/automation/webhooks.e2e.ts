/** Webhooks on real nodes, with real git and a local repository. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createHmac, randomUUID } from 'node:crypto';
import { chmodSync, readFileSync, rmSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import type { TriggerJson } from '../../../src/features/triggers/http/trigger-views.ts';
import { checkout, commit, git, home, skip, write } from '../../pipeline/git/checkout.ts';
import { runCli } from '../support/cli.ts';
import type { Cluster } from '../support/cluster.ts';
import { scenario } from '../support/scenario.ts';
import { script, type TestNode } from '../support/test-node.ts';
import { until } from '../support/until.ts';

const SECRET = 'a-secret-that-only-the-sender-knows';

interface Response {
  readonly code: number;
  readonly status?: string;
  readonly runId?: string;
  readonly reason?: string;
  readonly detail?: string;
}

/** Sends a delivery as GitHub does, with a new ID each time. */
function post(url: string, payload: object, more: Record<string, string> = {}): Promise<Response> {
  const body = JSON.stringify(payload, null, 1);
  const headers = {
    host: 'hooks.example.org',
    'content-type': 'application/json',
    'x-github-event': 'push',
    'x-github-delivery': randomUUID(),
    'x-hub-signature-256': `sha256=${createHmac('sha256', SECRET).update(body).digest('hex')}`,
    ...more,
  };
  return new Promise((resolve, reject) =>
    request(url, { method: 'POST', headers, agent: false }, (response) =>
      json(response).then(
        (answer) => resolve({ ...(answer as object), code: response.statusCode! }),
        reject,
      ),
    )
      .on('error', reject)
      .end(body),
  );
}

function hookUrl(node: TestNode): string {
  return String(node.event('node-started')!['hookUrl']);
}

function deliver(node: TestNode, name: string, payload: object, headers = {}): Promise<Response> {
  return post(`${hookUrl(node)}/hooks/${name}`, payload, headers);
}

function notify(node: TestNode, name: string, payload: object): Promise<Response> {
  return deliver(node, name, payload, { 'x-github-event': 'issues' });
}

/** Starts three nodes whose git counts its fetches, and waits while the file `hold-COMMIT` exists. */
async function start(cluster: Cluster): Promise<void> {
  const { root } = cluster;
  const real = execFileSync('sh', ['-c', 'command -v git'], { encoding: 'utf8' }).trim();
  write(root, {
    fetches: '',
    'bin/git': `#!/bin/sh
      for last; do :; done
      if [ "$3" = fetch ]; then
        echo "$last" >> ${root}/fetches
        while [ -e "${root}/hold-$last" ]; do sleep 0.1; done
      fi
      exec ${real} "$@"`,
  });
  chmodSync(join(root, 'bin/git'), 0o755);
  const options = { args: ['--hook-port', '0'], env: { PATH: `${root}/bin:/usr/bin:/bin` } };
  const first = await cluster.launch('n0', { ...options, bootstrap: [] });
  await until('the first node', () => first.event('leader-elected'));
  for (const name of ['n1', 'n2']) await cluster.launch(name, options);
  await cluster.ready();
  execFileSync(process.execPath, [script, 'secret', 'set', 'HOOK', '--data-dir', first.dataDir], {
    input: SECRET,
    env: cluster.environmentOf('cli'),
  });
}

async function skein(cluster: Cluster, ...args: string[]): Promise<string> {
  const cli = await runCli(cluster, [...args, '--data-dir', cluster.alive[0]!.dataDir]);
  assert.equal(cli.code, 0, cli.stderr);
  return cli.stdout;
}

async function add(cluster: Cluster, name: string, webhook: object, rest: object): Promise<string> {
  const on = { webhook: { provider: 'github', secret: 'HOOK', ...webhook } };
  const pipeline = { name, on, env: { LEDGER: cluster.ledger }, ...rest };
  write(cluster.root, { [`${name}.json`]: JSON.stringify(pipeline) });
  const file = join(cluster.root, `${name}.json`);
  await skein(cluster, 'trigger', 'add', file);
  return file;
}

/** Waits for a run to succeed, and returns the last line of the ledger. */
async function noted(cluster: Cluster, runId: string | undefined): Promise<string> {
  assert.equal((await cluster.final(runId!)).phase, 'succeeded');
  return readFileSync(cluster.ledger, 'utf8').split('\n').at(-2)!;
}

async function historyOf(node: TestNode, name: string): Promise<TriggerJson['history']> {
  return (await node.get<TriggerJson>(`/api/v1/triggers/${name}`)).history;
}

scenario('webhooks', { skip: skip || undefined }, async (cluster, step, t) => {
  await start(cluster);
  const [a, b] = cluster.alive as [TestNode, TestNode];
  const plain = {
    modules: { wait: { run: `until [ -e ${cluster.root}/go ]; do sleep 0.1; done` } },
  };
  await add(cluster, 'plain', { 'max-runs': 2 }, plain);

  await step(
    'requires a valid signature, and reveals nothing to unauthenticated callers',
    async () => {
      await assert.rejects(
        add(cluster, 'lost', { secret: 'LOST' }, plain),
        /SECRET_UNAVAILABLE.*LOST/,
      );
      const wrong = { 'x-hub-signature-256': `sha256=${'0'.repeat(64)}` };
      const refused = await deliver(a, 'plain', {}, wrong);
      assert.equal(refused.code, 403);
      assert.deepEqual(await deliver(a, 'unknown', {}), refused);
      // The node's owner needs no token on the socket, but is refused all the same.
      assert.equal((await a.ask('POST', '/hooks/plain', {})).status, 403);
      const { httpUrl } = await a.status();
      const ping = await post(`${httpUrl}/hooks/plain`, {}, { 'x-github-event': 'ping' });
      assert.deepEqual([ping.code, ping.status], [200, 'ignored']);
      for (const path of ['/', '/api/v1/status', '/api/v1/runs', '/metrics', '/hooks/../livez'])
        assert.equal((await fetch(hookUrl(a) + path)).status, 404, path);
      assert.deepEqual(await historyOf(a, 'plain'), []);
    },
  );

  await step(
    'a JSON number keeps its original text unless the enum allows only its normalised form',
    async () => {
      await add(
        cluster,
        'numbers',
        { params: { major: 'major', version: 'version' } },
        {
          params: {
            major: { type: 'string', enum: ['1', '2'], default: '2' },
            version: { type: 'string', default: '0' },
          },
          modules: { note: { run: 'echo ${{ params.major }} ${{ params.version }} >> "$LEDGER"' } },
        },
      );
      const { rawJSON } = JSON as unknown as { rawJSON: (text: string) => object };
      const given = (version: string): object => ({
        major: rawJSON('1.0'),
        version: rawJSON(version),
      });
      const { runId, detail } = await notify(a, 'numbers', given('3.10'));
      assert.ok(runId !== undefined, detail);
      assert.equal(await noted(cluster, runId), '1 3.10');
      for (const [path, version] of [
        [`runs/${runId}:rerun`, '3.20'],
        ['triggers/numbers:run', '3.30'],
      ] as const) {
        const send = (params: object) => a.ask('POST', `/api/v1/${path}`, { params });
        assert.equal(
          await noted(cluster, ((await send(given(version))).body as Response).runId),
          `1 ${version}`,
        );
        assert.match(JSON.stringify((await send({ major: '1.0' })).body), /PARAM_INVALID/);
      }
    },
  );

  await step('duplicate deliveries start one run, and unfinished runs are capped', async () => {
    const both = await Promise.all([a, b].map((node) => notify(node, 'plain', { n: 1 })));
    assert.deepEqual(
      both.map(({ code }) => code).toSorted((x, y) => x - y),
      [200, 202],
    );
    assert.equal(both[0]!.runId, both[1]!.runId);
    const second = await notify(b, 'plain', { n: 2 });
    const third = await notify(a, 'plain', { n: 3 });
    assert.deepEqual([second.code, third.code], [202, 429]);
    assert.match((await historyOf(a, 'plain'))[0]!.reason!, /limit of 2 unfinished runs/);
    write(cluster.root, { go: '' });
    await cluster.final(second.runId!);
    assert.equal((await notify(a, 'plain', { n: 3 })).code, 202);
  });

  await step(
    'a large payload is passed as a file, and mapped fields are never evaluated',
    async () => {
      const run = 'echo "${{ params.who }} ${{ params.mode }} $(wc -c < "$BODY")" >> "$LEDGER"';
      await add(
        cluster,
        'data',
        { payload: 'body', params: { who: 'sender.login' } },
        {
          params: { body: { type: 'file' }, who: { type: 'string' }, mode: { default: 'safe' } },
          modules: { note: { run, inputs: { BODY: '${{ params.body }}' } } },
        },
      );
      const login = '"; exit 1; $(exit 1) ${{ secrets.HOOK }}';
      const payload = { sender: { login }, mode: 'unsafe', more: 'x'.repeat(2 ** 21) };
      const { runId } = await notify(b, 'data', payload);
      const size = JSON.stringify(payload, null, 1).length;
      assert.equal(await noted(cluster, runId), `${login} safe ${size}`);
      // The same delivery is new for another trigger.
      assert.equal((await notify(a, 'plain', payload)).status, 'started');
      assert.equal((await notify(b, 'data', {})).code, 422);
      assert.match(
        (await historyOf(a, 'data'))[0]!.reason!,
        /`sender.login` is not in the payload/,
      );
    },
  );

  const remote = checkout(await home(t), 'remote', { version: '1' });
  const push = (version: string, ref = 'refs/heads/main') => {
    commit(remote, { version });
    const repository = { clone_url: join(cluster.root, 'other') };
    return { ref, after: git(remote, 'rev-parse', 'HEAD'), repository };
  };
  const facts = '${{ git.branch }}${{ git.tag }} ${{ git.commit }} $(git log -1 --format=%H)';
  const file = await add(
    cluster,
    'ci',
    { branches: 'main', tags: 'v*' },
    {
      source: { git: remote, ref: 'main' },
      modules: { note: { run: `echo "$(cat version) ${facts}" >> "$LEDGER"` } },
    },
  );

  await step('a push runs its own commit, which is fetched once', async () => {
    const pushed = push('2');
    const { after: latest } = push('3');
    const { runId } = await deliver(a, 'ci', pushed).then(() =>
      until('the run', async () => (await historyOf(a, 'ci')).find((entry) => entry.runId)),
    );
    assert.equal(await noted(cluster, runId), `2 main ${pushed.after} ${pushed.after}`);
    assert.deepEqual(await deliver(b, 'ci', pushed), { code: 200, status: 'duplicate', runId });
    for (const other of [{ after: '0'.repeat(40) }, { ref: 'refs/heads/other' }])
      assert.equal((await deliver(a, 'ci', { ...pushed, ...other })).status, 'ignored');
    assert.equal(readFileSync(join(cluster.root, 'fetches'), 'utf8'), `${pushed.after}\n`);
    for (const args of [
      ['trigger', 'run', 'ci'],
      ['run', file],
    ]) {
      const started = JSON.parse(await skein(cluster, ...args, '-d', '-o', 'json')) as Response;
      assert.equal(await noted(cluster, started.runId), `3 main ${latest} ${latest}`);
    }
  });

  await step('a failed fetch is retried until a newer push of its ref has a run', async () => {
    const { status } = await deliver(a, 'ci', { ref: 'refs/heads/main', after: 'f'.repeat(40) });
    assert.equal(status, 'pending');
    await deliver(a, 'ci', push('newer'));
    await until('the failure', async () => (await historyOf(b, 'ci'))[0]!.outcome === 'failed');
    assert.match(await skein(cluster, 'runs', 'list', '-o', 'json'), /SOURCE_FETCH_FAILED/);
    assert.match(await skein(cluster, 'trigger', 'view', 'ci'), /cannot fetch f{12} from /);
  });

  await step(
    'deliveries return "pending" during a slow fetch, and their runs start in order',
    async () => {
      const [slow, next] = [push('4'), push('5', 'refs/tags/v5')];
      write(cluster.root, { [`hold-${slow.after}`]: '' });
      const answers = [deliver(a, 'ci', slow)];
      await until('the record', async () => (await historyOf(b, 'ci'))[0]!.outcome === 'fetching');
      answers.push(deliver(a, 'ci', next));
      for (const { code, status } of await Promise.all(answers))
        assert.deepEqual([code, status], [202, 'pending']);
      rmSync(join(cluster.root, `hold-${slow.after}`));
      const history = await until('both runs', async () => {
        const latest = (await historyOf(b, 'ci')).slice(0, 2);
        return latest.every(({ outcome }) => outcome === 'fired') && latest;
      });
      const runs = await Promise.all(history.map(({ runId }) => cluster.final(runId!)));
      assert.deepEqual(
        runs.map(({ git: made }) => [made?.commit, made?.tag]),
        [
          [next.after, 'v5'],
          [slow.after, ''],
        ],
      );
    },
  );

  await step('a delivery succeeds during a leader election', async () => {
    const leader = await cluster.leader();
    const [follower] = cluster.others(leader);
    leader.kill('SIGKILL');
    const { code, runId } = await notify(follower!, 'plain', { n: 4 });
    assert.equal(code, 202);
    assert.equal((await cluster.final(runId!, follower)).phase, 'succeeded');
  });
});
