/** The web UI says when runs cannot advance, and links to a node that is alive. */
import assert from 'node:assert/strict';
import { noBrowser, openPage } from '../support/browser.ts';
import { scenario } from '../support/scenario.ts';
import type { TestNode } from '../support/test-node.ts';

scenario(
  'the web UI of a cluster that loses two of three nodes',
  { size: 3, skip: noBrowser },
  async (cluster, step) => {
    const [first, second, survivor] = cluster.alive as [TestNode, TestNode, TestNode];
    const drain = (verb: string, node: TestNode): Promise<unknown> =>
      survivor.ask('POST', `/api/v1/nodes/${node.name}:${verb}`);
    const { page } = await openPage(first, '/machines');

    await step('if all nodes are drained, no run would continue', async () => {
      for (const node of cluster.alive) await drain('drain', node);
      await page
        .getByRole('list', { name: 'Consequences' })
        .getByText('No run would continue')
        .waitFor();
      await drain('undrain', second);
      await page.getByText(`Runs would continue on ${second.name}`, { exact: true }).waitFor();
    });

    const modules = {
      work: {
        strategy: { matrix: { part: Array.from({ length: 20 }, (_, at) => at) } },
        run: 'sleep 600',
      },
    };
    const runId = await cluster.submit(
      survivor,
      { ledger: cluster.ledger, name: 'stalled', modules },
      'cancelled',
    );
    await cluster.run(runId, 'is running', (run) => run.modules.claimed > 0, survivor);
    await cluster.kill(first, second);

    await step('the page of a dead node links to the drained survivor', async () => {
      const link = page.getByRole('link', { name: `Open on ${survivor.name}` });
      assert.equal(
        await link.getAttribute('href'),
        `${(await survivor.status()).httpUrl}/machines`,
      );
      await page.close();
    });

    await step('a run says what it waits for, without timers or estimates', async () => {
      const { page: there } = await openPage(survivor, `/runs/${runId}?tab=modules`);
      await there.getByText(`${first.name} and ${second.name} cannot be reached`).waitFor();
      await there.locator('.run-head .badge', { hasText: 'Blocked' }).waitFor();
      assert.doesNotMatch(await there.locator('.run-head').innerText(), /Elapsed|Estimated/);
      assert.doesNotMatch(await there.locator('.module-rows').innerText(), /\d ?s\b/);
      await there.getByRole('link', { name: 'Overview' }).click();
      const list = there.getByRole('list', { name: 'In progress' });
      await list.getByText('there is no leader').waitFor();
      assert.doesNotMatch(await list.innerText(), /about to be scheduled|left|running/);
      await there.close();
    });
  },
);
