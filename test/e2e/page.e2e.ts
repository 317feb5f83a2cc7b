/** The page in a real browser, on real nodes: what somebody sees who opens it while things go wrong. */
import assert from 'node:assert/strict';
import type { ModuleJson } from '../../src/io/http/views/runs.ts';
import type { RunListJson } from '../../src/io/http/views/run-lists.ts';
import { assertAccessible, assertFits, noBrowser, openPage } from './support/browser.ts';
import { scenario } from './support/scenario.ts';
import type { TestNode } from './support/test-node.ts';
import { until } from './support/until.ts';

const album = {
  list: { run: `echo 'names=["one.jpg","<b>two</b>.jpg"]' >> "$SKEIN_OUTPUT"` },
  shrink: {
    needs: ['list'],
    foreach: '${{ needs.list.outputs.names }}',
    // Whichever is quicker, each is executed to its end.
    'fail-fast': false,
    env: { FILE: '${{ item }}' },
    run: `printf 'reading %s\\n' "$FILE"; case $FILE in one*) sleep 0.2;; *) echo "<img src=x onerror=alert(1)> is no picture"; exit 3;; esac`,
  },
  render: { requires: { labels: ['gpu'] }, run: 'true' },
};

const weigh = `name: weigh
params:
  film: { type: file, description: What is weighed }
  times: { type: integer, min: 1, max: 3, default: 1 }
modules:
  weigh:
    inputs: { FILM: '\${{ params.film }}' }
    env: { TIMES: '\${{ params.times }}' }
    run: echo "size=$(wc -c < "$FILM" | tr -d ' ')" >> "$SKEIN_OUTPUT"; echo "times=$TIMES" >> "$SKEIN_OUTPUT"
  zip: { needs: [weigh], requires: { labels: [rocket] }, run: 'true' }
`;

scenario('the page', { size: 3, skip: noBrowser }, async (cluster, step) => {
  // Who leads may change at any time on a busy machine.
  const [node, third] = cluster.alive as [TestNode, TestNode];
  const runId = await cluster.submit(
    third,
    { ledger: cluster.ledger, name: 'album', modules: album },
    'failed',
  );

  await step('the first view says that the cluster is well, and what failed', async () => {
    const { page, wrong } = await openPage(node, '/');
    await page.getByText(/Leader: n\d · 3 nodes · any one node can fail/).waitFor();
    await page.getByRole('link', { name: /album/ }).first().waitFor();
    await assertAccessible(page);
    assert.deepEqual(wrong, []);
    await page.close();
  });

  await step('a run shows its failure with its last words, as text, without a click', async () => {
    const { page, wrong } = await openPage(node, `/runs/${runId}`);
    await page.getByRole('heading', { name: /^shrink \(<b>two<\/b>\.jpg\) failed/ }).waitFor();
    await page.getByText('<img src=x onerror=alert(1)> is no picture').first().waitFor();
    await page
      .getByText(/requires label gpu/)
      .first()
      .waitFor();
    await assertAccessible(page);
    assert.deepEqual(wrong, []);
    await page.close();
  });

  await step(
    'by keyboard alone: filter, choose a module, read its log; the address keeps it',
    async () => {
      const { page, wrong } = await openPage(node, `/runs/${runId}`);
      await page.getByRole('searchbox').fill('shrink[0]');
      await page.getByRole('button', { name: 'shrink (one.jpg)' }).press('Enter');
      await page
        .getByRole('region', { name: 'Logs of shrink (one.jpg)' })
        .getByText('reading one.jpg')
        .waitFor();
      assert.equal(new URL(page.url()).searchParams.get('module'), 'shrink[0]');
      await page.reload();
      await page.getByRole('heading', { name: 'shrink (one.jpg)' }).waitFor();
      const search = page.getByRole('searchbox', { name: 'Search modules by name' });
      assert.equal(await search.inputValue(), 'shrink[0]');
      assert.deepEqual(wrong, []);
      await page.close();
    },
  );

  await step('steps, time and all modules are the same selection, by keyboard too', async () => {
    const { page, wrong } = await openPage(node, `/runs/${runId}?view=steps`);
    const card = page.getByRole('button', { name: /^shrink × 2/ });
    await card.press('Enter');
    await page.getByText('shrink depends on: list. Required by: none.').waitFor();
    await page.getByRole('button', { name: 'shrink (one.jpg)' }).waitFor();
    assert.equal(await page.getByRole('region', { name: 'Modules' }).getByRole('row').count(), 3);
    await assertAccessible(page);
    await page.getByRole('tab', { name: 'Dependencies' }).press('ArrowRight');
    await page.getByText(/% of the time/).waitFor();
    await assertAccessible(page);
    await page.getByRole('tab', { name: 'Timeline' }).press('ArrowRight');
    const squares = page.getByRole('application', { name: /^Grid of all modules/ });
    await squares.press('ArrowRight');
    const last = 'shrink (<b>two</b>.jpg)';
    for (const name of ['list', 'render', 'shrink (one.jpg)']) {
      await page.getByRole('tabpanel').getByText(name, { exact: false }).waitFor();
      await squares.press('ArrowRight');
    }
    await page.getByRole('tabpanel').getByText(last, { exact: false }).waitFor();
    await squares.press('Enter');
    await page.getByRole('heading', { name: last, exact: true }).waitFor();
    await assertAccessible(page);
    assert.match(page.url(), /view=all.*module=shrink|module=shrink.*view=all/);
    assert.deepEqual(wrong, []);
    await page.close();
  });

  await step(
    'a pipeline is pasted, then dropped, and started: two clicks are one run',
    async () => {
      const { page, wrong } = await openPage(node, '/new');
      const text = page.getByRole('textbox', { name: 'Pipeline' });
      await text.fill('modules:\n  weigh: { rnu: "<b>wc</b>" }\n');
      await page.getByRole('button', { name: 'Line 2, column 12' }).waitFor();
      const dropped = await page.evaluateHandle(`(() => {
      const transfer = new DataTransfer();
      transfer.items.add(new File([${JSON.stringify(weigh)}], 'weigh.yaml'));
      return transfer;
    })()`);
      await text.dispatchEvent('drop', { dataTransfer: dropped });
      await page.getByText(/^! zip.*requires label rocket, which no node has/).waitFor();
      await page.getByRole('spinbutton', { name: 'times' }).fill('2');
      // The first connection breaks, and the upload goes on.
      await page.route('**/blobs?upload=*', (route) => route.abort('connectionreset'), {
        times: 1,
      });
      await page
        .getByLabel('film')
        .setInputFiles({ name: 'film.mkv', mimeType: '', buffer: Buffer.alloc(300_000) });
      await page.getByText('film.mkv uploaded').waitFor();
      await assertAccessible(page);
      await page.getByRole('button', { name: 'Start' }).dblclick();
      await page.waitForURL(/\/runs\//);
      const { runs } = await node.get<RunListJson>('/api/v1/runs?name=weigh&consistency=strong');
      assert.equal(runs.length, 1);
      const { values } = await until('the size of the file', async () => {
        const module = await node.get<ModuleJson>(`/api/v1/runs/${runs[0]!.runId}/modules/weigh`);
        return module.phase === 'succeeded' ? module : undefined;
      });
      assert.deepEqual(values, { size: '300000', times: '2' });
      // Nothing of the upload had come, so the node knew none when it was asked.
      assert.deepEqual(
        wrong.filter((text) => !text.includes('404')),
        [],
      );
      await page.close();
    },
  );

  await step(
    'a machine says what its loss would mean, and takes no new work if told so',
    async () => {
      const { page, wrong } = await openPage(node, '/machines?add=yes');
      await page.getByText(/^SKEIN_KEY=… .* --bootstrap /).waitFor();
      const box = page.getByRole('listitem').filter({ hasText: `What if ${third.name} fails?` });
      await box.getByText(`What if ${third.name} fails?`).click();
      await box
        .getByText('After that, the cluster cannot tolerate another voter failure.')
        .waitFor();
      await assertAccessible(page);
      await box.getByRole('button', { name: 'Drain', exact: true }).click();
      await box.getByText('⏸ draining').waitFor();
      await box.getByRole('button', { name: 'Undrain' }).click();
      await box.getByRole('button', { name: 'Drain', exact: true }).waitFor();
      assert.deepEqual(wrong, []);
      await page.close();
    },
  );

  await step('on a phone nothing scrolls sideways', async () => {
    const run = `/runs/${runId}`;
    const paths = ['?module=shrink%5B1%5D', '?view=steps', '?view=time', '?view=all'];
    const { page } = await openPage(node, '/', 360);
    for (const path of ['/', '/machines?add=yes', '/new', ...paths.map((query) => run + query)]) {
      await page.goto(new URL(path, page.url()).href);
      await page
        .getByText(/Leader: \S+ · /)
        .first()
        .waitFor();
      await assertFits(page);
    }
    await page.close();
  });

  await step('the leader is killed while one watches: the next one is named', async () => {
    const leader = await cluster.leader();
    const [watched] = cluster.others(leader) as [TestNode];
    const { page } = await openPage(watched, '/');
    await page.getByText(/Leader: \S+ · /).waitFor();
    leader.kill('SIGKILL');
    const names = cluster.others(leader).map(({ name }) => name);
    await page.getByText(new RegExp(`Leader: (?:${names.join('|')}) · `)).waitFor();
    await page.getByRole('status').getByText(`${leader.name} is offline`).waitFor();
    await page.close();
  });

  await step('the node behind the page is killed: what is seen is called old', async () => {
    const [watched] = cluster.alive as [TestNode];
    const { page } = await openPage(watched, '/');
    await page.getByText(/Leader: \S+ · /).waitFor();
    watched.kill('SIGKILL');
    await page.getByText(`✗ This node (${watched.name}) has not responded`).waitFor();
    await page.close();
  });
});
