/** Secrets that are limited to triggers, on real nodes. */
import assert from 'node:assert/strict';
import { createHmac } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { AcceptedJson } from '../../../src/http/views/runs.ts';
import { cliOf, LIMITED, VALUE } from '../support/features/limited-secrets.ts';
import { scenario } from '../support/scenario.ts';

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
