/** Features of level 6 in clusters that still have a node of level 5. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { SecretListJson } from '../../../src/http/automation/secrets.ts';
import { compareWithParallel, noParallel } from '../support/features/gnu-parallel.ts';
import { Laptop, RUN } from '../support/features/laptop.ts';
import { cliOf, LIMITED } from '../support/features/limited-secrets.ts';
import { addTrigger, pipeline, post, skein } from '../support/features/limited-tokens.ts';
import { released } from '../support/released.ts';
import { scenario } from '../support/scenario.ts';
import { script } from '../support/test-node.ts';
import { until } from '../support/until.ts';
import { Workspace } from '../support/workspace.ts';

const { program, skip } = released('e8a103da');

scenario(
  'a node of level 5 refuses limited tokens and approvers',
  { skip },
  async (cluster, step) => {
    const alone = await cluster.launch('old', { program, bootstrap: [] });
    await cluster.ready();

    await step('it creates no token and accepts no run without the restriction', async () => {
      const failing = { code: 1 };
      assert.match(await skein(cluster, alone, 'token create ci --start a', failing), /too old/);
      assert.deepEqual(await alone.get('/api/v1/tokens'), { count: 0, tokens: [] });
      const file = join(cluster.root, 'deploy.yaml');
      writeFileSync(file, pipeline);
      for (const command of [`run ${file} --detach`, `trigger add ${file}`])
        assert.match(await skein(cluster, alone, command, failing), /approvers/);
    });

    await step('a newer node uses its tokens, but cannot make it store limits', async () => {
      const newer = await cluster.launch('new', { program: script, args: ['--no-vote'] });
      await until('it works', async () => (await newer.status()).node.phase === 'worker');
      const token = await skein(cluster, newer, 'token create plain --role viewer');
      assert.equal((await post(newer, token, 'session:link')).status, 200);
      const body = { name: 'ci', role: 'runner', limits: { slots: 1 } };
      const refused = await newer.ask('POST', '/api/v1/tokens', body);
      assert.match(JSON.stringify(refused.body), /tokens with limits need protocol level 6/);
    });

    await step('without a log, it gets no limited token from a newer leader', async () => {
      await cluster.kill(...cluster.alive);
      const node = await cluster.launch('n0', { program: script, bootstrap: [] });
      await cluster.ready([node]);
      await addTrigger(cluster, node);
      const ada = await skein(cluster, node, 'token create ada --approve deploy');
      const grace = await skein(cluster, node, 'token create grace --role runner');
      const old = await cluster.launch('n1', { program });
      await until('it works', async () => (await old.status()).node.phase === 'worker');
      assert.equal((await post(old, ada, 'triggers/deploy:run')).status, 401);
      assert.equal((await post(old, grace, 'triggers/deploy:run')).status, 202);
      const approve = 'runs/latest/modules/gate:approve';
      assert.match(await (await post(old, grace, approve)).text(), /level 6 or higher/);
      assert.equal((await post(node, grace, approve)).status, 200);
      assert.equal((await old.ask('DELETE', '/api/v1/tokens/ada')).status, 200);
      assert.equal((await post(node, ada, approve)).status, 401);
    });
  },
);

scenario('a node of level 5 refuses limited secrets', { skip }, async (cluster, step) => {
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

scenario(
  '`skein exec` works with a node of level 5, and in a mixed cluster',
  { size: 1, program, skip: noParallel ?? skip },
  async (cluster, step) => {
    await step('the old node runs the items', () => compareWithParallel(cluster));
    await cluster.launch('n1', { program: script, args: ['--label', 'new'] });
    await cluster.ready();
    await step('a new node runs them under the old leader', () =>
      compareWithParallel(cluster, '--label new'),
    );
    await step('both nodes refuse --all-nodes', async () => {
      for (const { name } of cluster.alive) {
        const command = `skein exec --data-dir ${cluster.dataDir(name)} --all-nodes -- true`;
        const { stderr } = await new Workspace(cluster).run(command);
        assert.match(stderr, /running on every node needs a newer version/);
      }
    });
  },
);

scenario(
  'a node of level 5 runs the items of `skein exec` under a newer leader',
  { size: 1, skip: noParallel ?? skip },
  async (cluster) => {
    const old = await cluster.launch('n1', { program, args: ['--label', 'old'] });
    await compareWithParallel(cluster, '--label old');
    assert.equal(old.ended, undefined);
  },
);

scenario(
  'a large batch is uploaded first if the cluster has a level 5 node',
  { size: 1, program, skip },
  async (cluster, _step, t) => {
    const old = cluster.node('n0');
    const current = await cluster.launch('n1', { program: script });
    await cluster.ready();
    for (const node of [old, current]) {
      const laptop = await Laptop.at(cluster, node, t);
      const { done } = laptop.start(RUN);
      await until('a held upload', () => laptop.isHolding);
      assert.deepEqual(await laptop.liveRuns(), []);
      laptop.release();
      const { code, stderr } = await done;
      assert.equal(code, 0, stderr);
      await laptop.assertSums('out');
    }
  },
);
