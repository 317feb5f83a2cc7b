/** The problems of triggers on real nodes, as users and monitors see them. */
import assert from 'node:assert/strict';
import { createHmac, randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CLUSTER_KEY_BYTES, formatKey } from '../../../src/io/key/cluster-key.ts';
import { startWebhook } from '../../support/receivers.ts';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';
import { until } from '../support/until.ts';

scenario('reports triggers that do not do their work', { size: 1 }, async (cluster, step, t) => {
  const hook = await startWebhook(t);
  // A node without a log learns of the problems from the leader.
  const worker = await cluster.launch('n1', { args: ['--no-vote'] });
  await until('the worker', async () => (await worker.status()).quorum);
  const skein = (...args: string[]): ReturnType<typeof runCli> =>
    runCli(cluster, [...args, '--data-dir', cluster.dataDir('n1')]);
  const add = async (name: string, keys: string): Promise<void> => {
    const file = join(cluster.root, `${name}.yaml`);
    const notify = `notify: [{ url: 'http://${hook.host}/' }]`;
    writeFileSync(file, `name: ${name}\n${notify}\n${keys}\nmodules: { a: { run: 'true' } }`);
    const { code, stderr } = await skein('trigger', 'add', file);
    assert.equal(code, 0, stderr);
  };
  const shown = (codes: string): Promise<unknown> =>
    until(`the problems [${codes}]`, async () => {
      const { triggerProblems = [] } = await worker.status();
      return triggerProblems.map(({ code }) => code).join() === codes;
    });
  const notified = (title: string): Promise<unknown> =>
    until(title, () => hook.received.some(({ body }) => body['title'] === title));
  const metrics = async (): Promise<string> => String((await worker.ask('GET', '/metrics')).body);
  const deliver = async (secret: string): Promise<number> => {
    const signature = `sha256=${createHmac('sha256', secret).update('{}').digest('hex')}`;
    const headers = { 'x-hub-signature-256': signature, 'x-github-event': 'issues' };
    const url = `${(await worker.status()).httpUrl}/hooks/ci`;
    return (await fetch(url, { method: 'POST', headers, body: '{}' })).status;
  };

  await step('bad signatures are reported until they are dismissed', async () => {
    const stored = await worker.ask('PUT', '/api/v1/secrets/HOOK', { value: 'the-right-secret' });
    assert.equal(stored.status, 200);
    await add('ci', 'on: { webhook: { provider: github, secret: HOOK }, expect: 26h }');
    for (let sent = 0; sent < 3; sent++) assert.equal(await deliver('the-old-secret'), 403);
    await Promise.all([shown('bad-signatures'), notified('Trigger ci is rejecting deliveries')]);
    const status = await skein('status', '--check');
    assert.equal(status.code, 1);
    assert.match(status.stdout, /^Trigger: +ci: the last 3 deliveries had a bad signature/m);
    assert.match((await skein('trigger', 'view', 'ci')).stdout, /^Rejected: +3 or more/m);
    assert.match(
      await metrics(),
      /^skein_trigger_problem\{trigger="ci",code="bad-signatures"\} 1$/m,
    );
    assert.equal((await skein('trigger', 'dismiss', 'ci')).code, 0);
    await shown('');
  });

  await step('the last success is a metric', async () => {
    const series = /^skein_trigger_last_success_timestamp_seconds\{trigger="ci"\} (.*)$/m;
    const lastSuccess = async (): Promise<number> => Number(series.exec(await metrics())![1]);
    assert.equal(await lastSuccess(), 0);
    assert.equal(await deliver('the-right-secret'), 202);
    await until(
      'the success',
      async () => Math.abs((await lastSuccess()) - Date.now() / 1000) < 600,
    );
    assert.match(await metrics(), /^skein_trigger_expect_seconds\{trigger="ci"\} 93600$/m);
  });

  await step('a failed watch is reported until the directory exists', async () => {
    const path = join(cluster.root, 'inbox');
    await add(
      'inbox',
      `params: { f: { type: file } }\non: { files: { path: ${path}, poll: 200ms } }`,
    );
    await Promise.all([shown('watch-failed'), notified('Trigger inbox cannot process its files')]);
    mkdirSync(path);
    await shown('');
    assert.equal(hook.received.length, 2);
  });

  await step('a secret that a restore with another key cannot read fails the checks', async () => {
    const backup = join(cluster.root, 'backup');
    const restored = ['--data-dir', cluster.dataDir('n2')];
    assert.equal((await skein('trigger', 'rm', 'inbox')).code, 0);
    assert.equal(
      (await runCli(cluster, ['backup', backup, '--data-dir', cluster.dataDir('n0')])).code,
      0,
    );
    await cluster.kill(...cluster.alive);
    assert.equal((await runCli(cluster, ['restore', backup, ...restored])).code, 0);
    const env = { SKEIN_KEY: formatKey(randomBytes(CLUSTER_KEY_BYTES)) };
    const node = await cluster.launch('n2', { env, bootstrap: [] });
    await notified('Trigger ci cannot use a secret');
    assert.deepEqual(
      (await node.status()).troubles?.map(({ code }) => code),
      ['secret-unreadable'],
    );
    const { code, stdout } = await runCli(cluster, ['doctor', ...restored]);
    assert.equal(code, 1);
    assert.match(stdout, /secrets +secrets are encrypted with another cluster key/);
    assert.match(stdout, /warn +triggers +ci: the secret HOOK/);
    assert.match(stdout, /limits +not enforced; modules have no cgroups.* \(.+\)/);
  });
});
