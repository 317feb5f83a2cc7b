/** Secrets that are limited to triggers, on real nodes and beside the last release. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { createHmac } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { SecretListJson } from '../../../src/http/automation/secrets.ts';
import type { AcceptedJson } from '../../../src/http/views/runs.ts';
import type { Cluster } from '../support/cluster.ts';
import { released } from '../support/released.ts';
import { scenario } from '../support/scenario.ts';
import { script } from '../support/test-node.ts';
import { until } from '../support/until.ts';

const VALUE = 'correct-horse';
const LIMITED = /the secret KEY is limited to the trigger deploy/;

/** Returns a function that runs this version's CLI against a node, with `VALUE` as its input. */
function cliOf(cluster: Cluster) {
  return (node: string, words: string, isRefused = false): string => {
    const all = [script, ...words.split(' '), '--data-dir', cluster.dataDir(node)];
    const options = { env: cluster.environmentOf('cli'), cwd: cluster.root, input: VALUE };
    const { status, stdout, stderr } = spawnSync(process.execPath, all, {
      ...options,
      encoding: 'utf8',
    });
    assert.equal(status !== 0, isRefused, stdout + stderr);
    return stdout + stderr;
  };
}

const restore = `restore:
    cache: { key: fixed, paths: [deps] }
    run: 'ls deps >> SEEN || true; mkdir -p deps; touch deps/AUTHOR'`;

scenario('a secret that is limited to a trigger', {}, async (cluster, step) => {
  const cli = cliOf(cluster);
  const path = (name: string): string => join(cluster.root, name);
  const cached = (author: string): string =>
    restore.replace('SEEN', path(`seen-by-${author}`)).replace('AUTHOR', author);
  writeFileSync(path('other.yaml'), `modules:\n  ${cached('other')}\n`);
  writeFileSync(
    path('deploy.yaml'),
    `on: { webhook: { provider: github, secret: KEY, events: [star] } }
modules:
  ${cached('deploy')}
  use:
    secrets: [KEY]
    cache: { key: login, paths: [login] }
    run: 'test "$KEY" = ${VALUE} && test ! -e login && mkdir login && touch login/key'
`,
  );
  const deliver = async (name: string, id: string): Promise<void> => {
    const node = cluster.node(name);
    const signature = createHmac('sha256', VALUE).update(`{"id":"${id}"}`).digest('hex');
    const headers = {
      'x-github-event': 'star',
      'x-github-delivery': id,
      'x-hub-signature-256': `sha256=${signature}`,
    };
    const { status, body } = await node.ask('POST', '/hooks/deploy', { id }, headers);
    assert.equal(status, 202, JSON.stringify(body));
    assert.equal((await cluster.final((body as AcceptedJson).runId, node)).phase, 'succeeded');
  };
  await cluster.launch('n0', { bootstrap: [] });
  await cluster.ready();

  await step('reaches the webhook and the runs of that trigger, and no other run', async () => {
    assert.match(cli('n0', 'secret set KEY --trigger deploy'), /which is limited to deploy/);
    assert.match(cli('n0', 'secret list'), /LIMITED TO\n.* deploy\n/);
    assert.match(cli('n0', 'run deploy.yaml', true), LIMITED);
    cli('n0', 'trigger add deploy.yaml --name deploy');
    cli('n0', 'run other.yaml');
    for (const id of ['one', 'two']) await deliver('n0', id);
    cli('n0', 'run other.yaml');
    for (const author of ['deploy', 'other'])
      assert.equal(
        readFileSync(path(`seen-by-${author}`), 'utf8'),
        `${author}\n`,
        'the caches are separate',
      );
  });

  await step('keeps its limit through a new value and a restore', async () => {
    cli('n0', 'secret set KEY');
    cli('n0', 'backup backup');
    await cluster.kill(...cluster.alive);
    cli('n1', 'restore backup');
    await cluster.ready([await cluster.launch('n1', { bootstrap: [] })]);
    assert.match(cli('n1', 'run deploy.yaml', true), LIMITED);
    await deliver('n1', 'three');
    assert.match(cli('n1', 'secret limit KEY --unlimited'), /can be used by any run/);
    cli('n1', 'run deploy.yaml');
  });
});

const { program, ...level5 } = released('e8a103da');

scenario('a node of level 5 refuses limited secrets', level5, async (cluster, step) => {
  const cli = cliOf(cluster);
  const node = await cluster.launch('n0', { bootstrap: [] });
  await cluster.ready();
  cli('n0', 'secret set KEY --trigger deploy');
  const old = await cluster.launch('n1', { program });
  await until('it works', async () => (await old.status()).node.phase === 'worker');

  await step('it stores no secret without its limit, and removes no limit', async () => {
    for (const words of ['set NEW --trigger deploy', 'limit KEY --unlimited'])
      assert.match(cli('n1', `secret ${words}`, true), /cannot limit secrets/);
    cli('n1', 'secret set KEY');
    const { secrets } = await node.get<SecretListJson>('/api/v1/secrets');
    assert.deepEqual(
      secrets.map(({ name, triggers }) => [name, triggers]),
      [['KEY', ['deploy']]],
    );
  });

  await step('it neither reads the secret nor changes its trigger', async () => {
    const write = (text: string): void => writeFileSync(join(cluster.root, 'p.yaml'), text);
    write('on: { webhook: { provider: github, secret: KEY } }\nmodules: { a: { run: "true" } }');
    assert.match(cli('n1', 'trigger add p.yaml --name other', true), /upgrade that node/);
    write('modules: { a: { secrets: [KEY], run: "true" } }');
    assert.match(cli('n1', 'run p.yaml', true), LIMITED);
    assert.match(cli('n1', 'trigger add p.yaml --name deploy', true), /only an admin may change/);
  });
});
