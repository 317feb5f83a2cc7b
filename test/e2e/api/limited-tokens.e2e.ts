/** Limited tokens and named approvers, with real nodes, the CLI, a browser and a released version. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RunJson } from '../../../src/http/views/runs.ts';
import { noBrowser, openPage } from '../support/browser.ts';
import { Cli, runCli } from '../support/cli.ts';
import type { Cluster } from '../support/cluster.ts';
import { released } from '../support/released.ts';
import { scenario } from '../support/scenario.ts';
import { script, type TestNode } from '../support/test-node.ts';
import { until } from '../support/until.ts';

const level5 = released('e8a103da');

const pipeline = `name: deploy
params: { version: { default: '1' }, tool: { default: echo } }
modules:
  gate: { wait: { approvers: [ada, grace] } }
  ship: { needs: gate, run: '\${{ params.tool }} "shipped \${{ params.version }}"' }
`;

/** Runs a command through a node, as its owner or with a token, and returns all its output. */
async function skein(
  cluster: Cluster,
  node: TestNode,
  command: string,
  { token = '', code = 0 } = {},
): Promise<string> {
  const via =
    token === '' ? ['--data-dir', node.dataDir] : ['--api', (await node.status()).httpUrl];
  const env = token === '' ? {} : { SKEIN_HTTP_TOKEN: token };
  const ended = await runCli(cluster, [...command.split(' '), ...via], env);
  assert.equal(ended.code === 0, code === 0, `${command}\n${ended.stdout}${ended.stderr}`);
  return code === 0 ? ended.stdout.trim() : ended.stderr;
}

async function addTrigger(cluster: Cluster, node: TestNode): Promise<string> {
  const file = join(cluster.root, 'deploy.yaml');
  writeFileSync(file, pipeline);
  await skein(cluster, node, `trigger add ${file}`);
  return file;
}

async function post(node: TestNode, token: string, path: string): Promise<Response> {
  const headers = { authorization: `Bearer ${token}` };
  return fetch(`${(await node.status()).httpUrl}/api/v1/${path}`, { method: 'POST', headers });
}

scenario(
  'limited tokens start and approve a trigger, and nothing else',
  {},
  async (cluster, step) => {
    // With this variable, a local browser must log in too.
    const node = await cluster.launch('n0', { env: { SKEIN_HTTP_TOKEN: 'secret-of-this-test' } });
    await cluster.ready();
    const { httpUrl } = await node.status();
    await addTrigger(cluster, node);
    const limits = '--start deploy --param version --expires 30d --rate 60';
    const ci = await skein(cluster, node, `token create ci ${limits}`);
    const ada = await skein(cluster, node, 'token create ada --approve deploy');
    const refused = { token: ci, code: 1 };

    await step('the CLI waits for its rate, and follows the run to its end', async () => {
      assert.match(await skein(cluster, node, 'trigger run deploy -p tool=sh', refused), /"tool"/);
      const words = ['trigger', 'run', 'deploy', '-p', 'version=2', '--logs', '--api', httpUrl];
      const follower = new Cli(cluster, words, { SKEIN_HTTP_TOKEN: ci });
      await until('the approval', () => follower.stdout.includes('approval by ada or grace'));
      while ((await post(node, ci, 'runs/latest:cancel')).status === 403);
      assert.equal((await post(node, ada, 'runs/latest/modules/gate:approve')).status, 200);
      assert.equal((await follower.exited).code, 0, follower.stdout + follower.stderr);
      assert.match(follower.stdout, /shipped 2/);
    });

    if (noBrowser === undefined)
      await step('an approver can use the web UI', async () => {
        const { runId } = (await node.ask('POST', '/api/v1/triggers/deploy:run')).body as RunJson;
        const { login } = (await (await post(node, ada, 'session:link')).json()) as {
          login: string;
        };
        const { page } = await openPage(node, `/runs/${runId}#login=${login}`);
        await page.getByText('from ada or grace').waitFor();
        await page.getByRole('button', { name: 'Cancel', disabled: true }).waitFor();
        await page.getByRole('button', { name: 'Approve', exact: true }).click();
        assert.equal((await cluster.final(runId)).phase, 'succeeded');
      });

    await step('limits and approvers survive a backup and a restore', async () => {
      const backup = join(cluster.root, 'backup');
      await skein(cluster, node, `backup ${backup}`);
      await cluster.kill(node);
      await runCli(cluster, ['restore', backup, '--data-dir', cluster.dataDir('n1')]);
      const restored = await cluster.launch('n1', { bootstrap: [] });
      await cluster.ready([restored]);
      assert.match(
        await skein(cluster, restored, 'token list'),
        /ci +runner .* start deploy; set version; 60 requests a minute; expires in/,
      );
      assert.equal((await post(restored, ci, 'runs/latest:rerun')).status, 403);
      assert.equal((await post(restored, ci, 'triggers/deploy:run')).status, 202);
      const owner = await restored.ask('POST', '/api/v1/runs/latest/modules/gate:approve');
      assert.equal(owner.status, 403);
    });
  },
);

scenario(
  'a node of level 5 refuses limited tokens and approvers',
  level5,
  async (cluster, step) => {
    const { program } = level5;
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
