/** The pages around a run, in a real browser on real nodes: all runs, the queue, what the API offers. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { QueueJson } from '../../src/io/http/views/queue.ts';
import type { RunListJson } from '../../src/io/http/views/run-lists.ts';
import type { RunSummaryJson } from '../../src/io/http/views/runs.ts';
import { assertAccessible, assertFits, noBrowser, openPage, openTabs } from './support/browser.ts';
import { scenario } from './support/scenario.ts';
import { until } from './support/until.ts';

const backup = { copy: { run: 'true' } };
const archive = {
  first: { run: 'sleep 600', mutex: 'nas-writer' },
  second: { run: 'true', mutex: 'nas-writer' },
  render: { requires: { labels: ['gpu'] }, run: 'true' },
};

scenario('the pages around a run', { size: 2, skip: noBrowser }, async (cluster, step) => {
  const { ledger } = cluster;
  const [node, other] = cluster.alive as [(typeof cluster.alive)[0], (typeof cluster.alive)[0]];
  for (let i = 0; i < 3; i++)
    await cluster.submit(node, { ledger, name: 'backup', modules: backup });
  const failing = { copy: { run: 'exit 1' } };
  const failed = await cluster.submit(
    node,
    { ledger, name: '<b>album</b>', modules: failing },
    'failed',
  );
  await cluster.final(failed);

  await step('runs: bars by pipeline, and filters that the address keeps', async () => {
    const { page, wrong } = await openPage(node, '/runs');
    const bars = page.getByRole('list', { name: 'Recent runs of backup' }).getByRole('link');
    await bars.nth(2).waitFor();
    assert.match((await bars.first().getAttribute('aria-label')) ?? '', /: done, /);
    await assertAccessible(page);
    const rows = page.getByRole('region', { name: 'Runs' }).locator('tbody tr');
    await page.getByRole('button', { name: '1 failed' }).click();
    await page.getByRole('searchbox').fill('ALB');
    await until('one run', async () => (await rows.count()) === 1);
    await page.getByLabel('Time range').selectOption('Last hour');
    assert.match(page.url(), /phase=failed.*find=ALB.*since=1h/);
    await page.reload();
    await rows.getByRole('link', { name: /<b>album<\/b>/ }).click();
    await page.getByRole('heading', { name: /^copy failed/ }).waitFor();
    assert.deepEqual(wrong, []);
    await page.close();
  });

  await step(
    'the queue: who waits for what, who holds the mutex, pause with a reason',
    async () => {
      const { runId, shortId } = await longRun();
      const { page, wrong } = await openPage(other, '/queue');
      const waits = page.getByRole('region', { name: 'Waiting modules' });
      await waits.getByText(/mutex nas-writer is held by run/).waitFor();
      await waits.getByText(/requires label gpu, which no node has/).waitFor();
      await page
        .getByRole('region', { name: 'Mutexes and limits' })
        .getByRole('link', { name: new RegExp(`run ${shortId}/first on n\\d for \\d+ s`) })
        .waitFor();
      await assertAccessible(page);
      await page.getByLabel('Reason for pausing').fill('the <i>NAS</i> is full');
      await page.getByRole('button', { name: 'Pause the queue' }).press('Enter');
      await page.getByText('the <i>NAS</i> is full', { exact: true }).waitFor();
      assert.equal(
        (await node.get<QueueJson>('/api/v1/queue')).paused?.reason,
        'the <i>NAS</i> is full',
      );
      await assertAccessible(page);
      await page.getByRole('button', { name: 'Resume' }).click();
      await page.getByRole('button', { name: 'Pause the queue' }).waitFor();
      await node.ask('POST', `/api/v1/runs/${runId}:cancel`);
      await waits.getByText('No ready modules are waiting.').waitFor();
      assert.deepEqual(wrong, []);
      await page.close();
    },
  );

  await step(
    'a double click cancels a run once: what cleans up ends at a second cancel',
    async () => {
      const modules = {
        long: { run: 'sleep 600' },
        tidy: { needs: ['long'], if: 'always()', run: 'sleep 600' },
      };
      const id = await cluster.submit(node, { ledger, name: 'tidied', modules }, 'cancelled');
      await cluster.run(id, 'has begun', (run) => run.modules.claimed === 1);
      const { page, wrong } = await openPage(other, `/runs/${id}`);
      const elsewhere = await openPage(node, `/runs/${id}`);
      await elsewhere.page.getByRole('button', { name: 'Cancel', exact: true }).waitFor();
      await page.getByRole('button', { name: 'Cancel', exact: true }).dblclick();
      const further = { name: 'Cancel cleanup' };
      await page.getByRole('button', further).waitFor();
      await elsewhere.page.getByRole('button', further).waitFor();
      await cluster.run(id, 'cleans up', ({ moduleList }) => moduleList[1]!.phase === 'running');
      await page.reload();
      await assertAccessible(page);
      await page.getByRole('button', further).click();
      await page.getByRole('button', { name: 'Rerun all' }).waitFor();
      assert.equal((await cluster.final(id)).moduleList[1]!.phase, 'cancelled');
      assert.deepEqual([...wrong, ...elsewhere.wrong], []);
      await elsewhere.page.close();
      await page.close();
    },
  );

  await step('more tabs than a browser has connections follow a run to its end', async () => {
    const sign = join(tmpdir(), `skein-sign-${process.pid}`);
    const modules = {
      quick: { run: `until [ -e ${sign} ]; do sleep 0.1; done; rm ${sign}` },
      long: { run: 'sleep 600' },
    };
    const id = await cluster.submit(node, { ledger, name: 'tabs', modules }, 'cancelled');
    const tabs = await openTabs(node, `/runs/${id}`, 4);
    for (const page of tabs) await page.getByRole('button', { name: '2 running' }).waitFor();
    writeFileSync(sign, '');
    for (const page of tabs) await page.getByRole('button', { name: '1 done' }).waitFor();
    await node.ask('POST', `/api/v1/runs/${id}:cancel`);
    for (const page of tabs) await page.getByRole('button', { name: 'Rerun all' }).waitFor();
    await tabs[0]!.context().close();
  });

  await step('machines: lines of the last minutes, and where a run is executed', async () => {
    const spread = { a: { run: 'sleep 600' }, b: { run: 'sleep 120' } };
    const id = await cluster.submit(node, { ledger, name: 'spread', modules: spread }, 'cancelled');
    const { shortId } = await node.get<RunSummaryJson>(`/api/v1/runs/${id}`);
    const { page, wrong } = await openPage(other, '/machines');
    await page
      .getByRole('img', { name: /^Memory in the last ten minutes: \d/ })
      .nth(1)
      .waitFor();
    await page.getByLabel('Highlight run').selectOption(`spread ${shortId}`);
    await page
      .getByText(/^\d modules? of the selected run$/)
      .first()
      .waitFor();
    assert.match(page.url(), new RegExp(`run=${shortId}`));
    await assertAccessible(page);
    await node.ask('POST', `/api/v1/runs/${id}:cancel`);
    await page
      .getByRole('option', { name: `${shortId} (finished)` })
      .waitFor({ state: 'attached' });
    assert.deepEqual(wrong, []);
    await page.close();
  });

  await step('on a phone nothing scrolls sideways', async () => {
    const { page } = await openPage(node, '/runs', 360);
    for (const path of ['/runs', '/queue', '/machines']) {
      await page.goto(new URL(path, page.url()).href);
      await page.getByRole('heading', { level: 1 }).waitFor();
      await assertFits(page);
    }
    await page.close();
  });

  async function longRun(): Promise<RunListJson['runs'][number]> {
    const id = await cluster.submit(
      node,
      { ledger, name: 'archive', modules: archive },
      'cancelled',
    );
    return until('the first module runs', async () => {
      const { runs } = await node.get<RunListJson>('/api/v1/runs?consistency=strong&find=archive');
      return runs.find(({ runId, modules }) => runId === id && modules.claimed > 0);
    });
  }
});
