/** The Nodes and Queue pages, in a real browser on real nodes. */
import assert from 'node:assert/strict';
import type { Locator, Page } from 'playwright-core';
import type { NodeListJson } from '../../../src/http/views/cluster.ts';
import type { QueueJson } from '../../../src/http/views/queue.ts';
import { assertAccessible, assertFits, noBrowser, openPage } from '../support/browser.ts';
import type { Cluster } from '../support/cluster.ts';
import { scenario } from '../support/scenario.ts';
import type { TestNode } from '../support/test-node.ts';
import { until } from '../support/until.ts';

const modules = {
  first: { run: 'sleep 600', mutex: 'nas-writer' },
  second: { run: 'sleep 600', mutex: 'nas-writer' },
  render: { requires: { labels: ['tape'] }, run: 'true' },
};

function rowOf(page: Page, name: string): Locator {
  return page.getByRole('row').filter({ has: page.getByRole('button', { name, exact: true }) });
}

function setHidden(page: Page, value: boolean): Promise<void> {
  return page.evaluate(`
    Object.defineProperty(document, 'hidden', { value: ${value}, configurable: true });
    void document.dispatchEvent(new Event('visibilitychange'))`);
}

/** Waits until only the current leader is marked. On a busy machine, the leader can change. */
async function assertLeader(page: Page, cluster: Cluster): Promise<void> {
  const marked = page.getByRole('row').filter({ hasText: '· Leader' }).getByRole('button');
  await until('only the leader is marked', async () => {
    const { name } = await cluster.leader();
    return (await marked.allTextContents()).join(' ') === name;
  });
}

scenario(
  'the web UI lets an operator inspect and manage nodes and the queue',
  { size: 3, skip: noBrowser },
  async (cluster, step) => {
    const leader = await cluster.leader();
    const [node, other] = cluster.others(leader) as [TestNode, TestNode];
    const work = { ledger: cluster.ledger, name: '<b>archive</b>', modules };
    const runId = await cluster.submit(node, work, 'cancelled');
    const { shortId } = await cluster.run(runId, 'has begun', (run) => run.modules.claimed === 1);
    const { page, wrong } = await openPage(node, '/queue', 1440);
    const button = (name: string): Locator => page.getByRole('button', { name, exact: true });
    const open = (path: string): Promise<unknown> => page.goto(new URL(path, page.url()).href);

    await step('the queue shows wait reasons and mutex holders, and can be paused', async () => {
      const queued = page.getByRole('list', { name: 'Queued modules' });
      await queued.getByText('Queued for the mutex nas-writer').waitFor();
      await queued.getByText(/Requires label tape, which no online node has/).waitFor();
      await page
        .getByRole('list', { name: 'Mutexes and limits' })
        .getByText(/^n\d · \d+ \w+$/)
        .waitFor();
      await button('Pause queue…').press('Enter');
      await page.getByLabel('Reason').fill('the <i>NAS</i> is full');
      await page.keyboard.press('Enter');
      await page.getByText('the <i>NAS</i> is full', { exact: true }).waitFor();
      const { paused } = await node.get<QueueJson>('/api/v1/queue');
      assert.equal(paused?.reason, 'the <i>NAS</i> is full');
      await assertAccessible(page);
      await button('Resume').click();
      await button('Pause queue…').waitFor();
    });

    await step('node details show usage, running modules and the impact of a failure', async () => {
      await node.ask('POST', '/api/v1/workers', { workerId: 'box-1', types: ['shout'] });
      await open('/machines?add=yes');
      await page.getByText(/^SKEIN_KEY=… .* --bootstrap /).waitFor();
      await page.keyboard.press('Escape');
      await assertLeader(page, cluster);
      await page.getByLabel('Highlight run').selectOption(shortId);
      assert.match(page.url(), new RegExp(`run=${shortId}`));
      const busy = page.getByRole('row').filter({ hasText: '1 module of the selected run' });
      await busy.getByRole('button').press('Enter');
      await page.getByRole('list', { name: 'Running modules' }).getByText(work.name).waitFor();
      await page.getByRole('img', { name: /^Memory in the last ten minutes: \d/ }).waitFor();
      const cost = page.getByRole('list', { name: 'Consequences' });
      await cost
        .getByText(/^1 module would /)
        .first()
        .waitFor();
      await cost
        .getByText('After that, the cluster cannot tolerate another voter failure.')
        .waitFor();
      await page.getByRole('table', { name: 'HTTP workers' }).getByText('shout').waitFor();
      await assertAccessible(page);
    });

    await step('a node is drained and undrained, and an HTTP worker is removed', async () => {
      await button(other.name).click();
      await button('Drain').click();
      await rowOf(page, other.name).getByText('Draining').waitFor();
      await button('Undrain').click();
      await button('Drain').waitFor();
      await button('Remove box-1').press('Enter');
      await button('Remove').click();
      await page.getByRole('table', { name: 'HTTP workers' }).waitFor({ state: 'detached' });
    });

    await step('both pages fit a phone, and show the end of a run', async () => {
      await page.setViewportSize({ width: 360, height: 740 });
      await assertFits(page);
      await node.ask('POST', `/api/v1/runs/${runId}:cancel`);
      await page
        .getByRole('option', { name: `${shortId} (finished)` })
        .waitFor({ state: 'attached' });
      await open('/queue');
      await page.getByText('No modules are queued').waitFor();
      await assertFits(page);
      assert.deepEqual(wrong, []);
    });

    await step(
      'a sleeping node is not shown as an outage, and a background tab detects its removal',
      async () => {
        await page.setViewportSize({ width: 1440, height: 740 });
        await open('/machines?machine=n3');
        await cluster.launch('n3', {
          args: ['--no-vote', '--on-idle', 'kill -KILL $PPID', '--idle-after', '1s'],
        });
        await rowOf(page, 'n3').getByText('Asleep since').waitFor();
        await page.getByText('3 of 4 online · 1 asleep').waitFor();
        await page.locator('.banner.bad').waitFor({ state: 'detached' });
        await setHidden(page, true);
        await until('the node is removed', async () => {
          await node.ask('POST', '/api/v1/nodes/n3:remove');
          return (await node.get<NodeListJson>('/api/v1/nodes')).count === 3;
        });
        await setHidden(page, false);
        await rowOf(page, 'n3').waitFor({ state: 'detached' });
      },
    );

    await step(
      'an offline leader is no longer marked as leader, but stays listed until removed',
      async () => {
        await open(`/machines?machine=${leader.name}`);
        await assertLeader(page, cluster);
        await cluster.kill(leader);
        await rowOf(page, leader.name).getByText('Offline since').waitFor();
        await assertLeader(page, cluster);
        await page.getByRole('heading', { name: `${leader.name} has been offline for` }).waitFor();
        await button('Wake').click();
        await page.getByRole('alert').getByText('has not agreed to be woken').waitFor();
        // The cluster refuses the removal until the node's session has expired.
        await until('the removal is accepted', async () => {
          await button('Remove node…').first().click();
          const [response] = await Promise.all([
            page.waitForResponse(/:remove$/),
            button('Remove').click(),
          ]);
          return response.ok();
        });
        await rowOf(page, leader.name).waitFor({ state: 'detached' });
        assert.equal((await node.get<NodeListJson>('/api/v1/nodes')).count, 2);
        await page.close();
      },
    );
  },
);

scenario(
  'the nodes page shows the links that a transfer has measured',
  { size: 2, skip: noBrowser },
  async (cluster) => {
    const node = await cluster.leader();
    const make = ({ name }: TestNode) => ({
      requires: { node: name },
      run: 'head -c 4000000 /dev/urandom > o',
      outputs: { o: 'o' },
    });
    const makers = {
      here: make(node),
      there: { ...make(cluster.others(node)[0]!), needs: ['here'] },
    };
    const runId = await cluster.submit(node, {
      ledger: cluster.ledger,
      name: 'files',
      modules: makers,
    });
    await cluster.run(runId, 'has succeeded', (run) => run.phase === 'succeeded');
    const { page } = await openPage(node, '/machines', 1440);
    await rowOf(page, node.name)
      .getByText(/iB\/s down.*iB\/s up/)
      .waitFor();
    // One node or both may have measured it.
    await page
      .getByText(/^[\d.]+ ms round trip$/)
      .first()
      .waitFor();
    await page.close();
  },
);
