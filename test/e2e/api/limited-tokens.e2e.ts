/** Limited tokens and named approvers, with real nodes, the CLI and a browser. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { RunJson } from '../../../src/http/views/runs.ts';
import { noBrowser, openAsVisitor } from '../support/browser.ts';
import { Cli, runCli } from '../support/cli.ts';
import { addTrigger, post, skein } from '../support/features/limited-tokens.ts';
import { scenario } from '../support/scenario.ts';
import { until } from '../support/until.ts';

scenario(
  'limited tokens start and approve a trigger, and nothing else',
  {},
  async (cluster, step) => {
    const node = await cluster.launch('n0');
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
        const { page } = await openAsVisitor(node, `/runs/${runId}#login=${login}`);
        await page.getByText('from ada or grace').waitFor();
        await page.getByRole('button', { name: 'Cancel', disabled: true }).waitFor();
        await page.getByRole('button', { name: 'Approve', exact: true }).click();
        assert.equal((await cluster.final(runId)).phase, 'succeeded');
        await page.getByRole('link', { name: 'Queue' }).first().click();
        await page.getByText('Not available with this token').waitFor();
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
