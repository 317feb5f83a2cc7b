/** Tests the page of a run in a real browser, on real nodes. */
import assert from 'node:assert/strict';
import type { ModuleJson } from '../../../src/http/views/runs.ts';
import { assertAccessible, assertFits, noBrowser, openPage } from '../support/browser.ts';
import { scenario } from '../support/scenario.ts';
import type { TestNode } from '../support/test-node.ts';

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
  test: { strategy: { matrix: { os: ['linux', 'mac'], db: ['pg', 'mysql'] } }, run: 'true' },
  render: { requires: { labels: ['gpu'] }, run: 'true' },
};

const release = {
  gate: { wait: { message: 'Publish <i>2.4</i>?' } },
  publish: { needs: ['gate'], run: 'true' },
};

const deploy = {
  gate: { wait: { message: 'Deploy?' } },
  built: { wait: { event: 'built', message: 'CI builds it.' } },
  tidy: { needs: ['gate', 'built'], if: 'always()', run: 'sleep 600' },
};

scenario(
  'the web UI lets a user inspect and control a run',
  { size: 3, skip: noBrowser },
  async (cluster, step) => {
    const [node, other] = cluster.alive as [TestNode, TestNode];
    const { ledger } = cluster;
    const runId = await cluster.submit(
      other,
      { ledger, name: 'album', modules: album },
      'cancelled',
    );
    const releaseId = await cluster.submit(node, { ledger, name: 'release', modules: release });
    await cluster.run(runId, 'is stuck', ({ modules }) => modules.succeeded + modules.failed === 7);
    const { page, wrong } = await openPage(node, `/runs/${runId}`);
    const visit = (path: string) => page.goto(new URL(path, page.url()).href);
    const button = (name: string | RegExp) => page.getByRole('button', { name, exact: true });
    const inUrl = (name: string) => new URL(page.url()).searchParams.get(name);
    const list = page.getByRole('region', { name: 'Modules', exact: true });

    await step('the graph, the failure and the queue are shown without a click', async () => {
      await page.getByRole('heading', { name: 'shrink (<b>two</b>.jpg)' }).waitFor();
      await page.getByText('<img src=x onerror=alert(1)> is no picture').waitFor();
      await page.getByText(/requires label gpu/).waitFor();
      await page.getByText('os × db').waitFor();
      assert.equal(await page.getByRole('link', { name: 'Results', exact: true }).count(), 0);
      await page
        .getByRole('row', { name: /^mac/ })
        .getByRole('button', { name: /^test \(mac, pg\) Succeeded/ })
        .waitFor();
      await assertAccessible(page);
    });

    await step('the keyboard moves through the graph and opens a module', async () => {
      await button(/^test \(linux, pg\)/).press('ArrowRight');
      await page.keyboard.press('Enter');
      assert.equal(inUrl('module'), 'test[1]');
      await page.goBack();
      await button(/^shrink 1 failed/).press('Enter');
      await list.waitFor();
      assert.equal(await list.getByRole('row').count(), 3);
    });

    await step('the URL keeps the filter and the selected module', async () => {
      const search = page.getByRole('searchbox', { name: 'Search modules by name' });
      await search.fill('shrink[0]');
      await list.getByRole('button', { name: /two/ }).waitFor({ state: 'detached' });
      await assertAccessible(page);
      await list.getByRole('button', { name: 'shrink (one.jpg)' }).press('Enter');
      assert.equal(inUrl('module'), 'shrink[0]');
      await page.reload();
      await page.getByText('reading one.jpg').waitFor();
      assert.equal(await search.inputValue(), 'shrink[0]');
    });

    await step('links open the right views, and the views fit a phone screen', async () => {
      await page.setViewportSize({ width: 360, height: 740 });
      const squares = page.getByRole('application', { name: /^Grid of all modules/ });
      for (const [query, shown] of [
        ['tab=graph', button(/^shrink 1 failed/)],
        ['state=failed', list],
        ['tab=parameters', page.getByText('This run has no parameters')],
        ['tab=modules&view=all', squares],
      ] as const) {
        await visit(`?${query}`);
        await shown.waitFor();
        await assertFits(page);
      }
      await squares.press('ArrowRight');
      await squares.press('Enter');
      assert.equal(inUrl('module'), 'list');
      await page.setViewportSize({ width: 1200, height: 740 });
    });

    await step('a run is paused, and cancelled after confirmation', async () => {
      await visit(`/runs/${runId}`);
      await button('Pause').click();
      await button('Resume').waitFor();
      await button('Cancel run').click();
      await page.getByRole('dialog').getByRole('button', { name: 'Cancel run' }).click();
      await button('Rerun failed').waitFor();
    });

    await step('a release is approved with a comment', async () => {
      await visit(`/runs/${releaseId}`);
      await page.getByText('Publish <i>2.4</i>?').waitFor();
      // The drawer covers the page on a phone, so it has the same controls.
      await button(/ gate Approval$/).click();
      const drawer = page.getByRole('complementary', { name: 'Module' });
      await drawer.getByRole('textbox', { name: 'Comment on gate' }).fill('Ship it');
      await drawer.getByRole('button', { name: 'Approve' }).click();
      await button(/^Succeeded publish/).waitFor();
      await button('Approve').waitFor({ state: 'detached' });
      const gate = await node.get<ModuleJson>(`/api/v1/runs/${releaseId}/modules/gate`);
      assert.equal(gate.values.comment, 'Ship it');
      assert.deepEqual(wrong, []);
    });

    const deployId = await cluster.submit(
      node,
      { ledger, name: 'deploy', modules: deploy },
      'cancelled',
    );
    const confirm = async (name: string): Promise<void> => {
      await button(name).click();
      await page.getByRole('dialog').getByRole('button', { name }).click();
    };

    await step('a gate is rejected, and a second cancel stops the cleanup', async () => {
      await visit(`/runs/${deployId}`);
      await page.getByText('built is waiting for the event built').waitFor();
      await page.getByText(/^skein runs signal \w+ built$/).waitFor();
      await confirm('Reject');
      await page.locator('.failure', { hasText: /rejected/i }).waitFor();
      await confirm('Cancel run');
      await button(/^Running tidy/).waitFor();
      await page.getByRole('heading', { name: 'Cleaning up' }).waitFor();
      await confirm('Cancel cleanup');
      await button(/^Cancelled tidy/).waitFor();
    });

    await step(
      'a run is repeated, and the second half of a double click does nothing',
      async () => {
        await visit(`/runs/${releaseId}`);
        const posts: string[] = [];
        page.on('request', (request) => request.method() === 'POST' && posts.push(request.url()));
        await button('Rerun all').click();
        await page.getByText('Rerun of').waitFor();
        await button('Approve').dispatchEvent('click', { detail: 2 });
        await button('Pause').click();
        await button('Resume').waitFor();
        assert.deepEqual(
          posts.map((url) => url.split(':').at(-1)),
          ['rerun', 'pause'],
        );
        assert.deepEqual(wrong, []);
      },
    );

    await step('a viewer’s controls are disabled, with the reason', async () => {
      const again = new URL(page.url()).pathname.split('/')[2]!;
      await node.ask('POST', `/api/v1/runs/${again}:resume`);
      const { body } = await node.ask('POST', '/api/v1/tokens', { name: 'guest', role: 'viewer' });
      const { token } = body as { token: string };
      await page.setExtraHTTPHeaders({ authorization: `Bearer ${token}` });
      await page.setViewportSize({ width: 1440, height: 740 });
      await page.reload();
      const assertDisabled = async (...names: readonly string[]): Promise<void> => {
        for (const name of names) {
          const control = page.getByRole('button', { name, exact: true, disabled: true });
          assert.match((await control.getAttribute('title'))!, /^Requires the runner role/);
        }
      };
      await assertDisabled('Pause', 'Cancel run', 'Approve', 'Reject');
      await node.ask('POST', `/api/v1/runs/${again}:cancel`);
      await assertDisabled('Rerun failed', 'Rerun all', 'Edit and rerun');
      await button(/^Cancelled gate/).click();
      await assertDisabled('Rerun from here');
    });

    await step('the web UI reports that its node has stopped responding', async () => {
      await page.goto(new URL('/machines', page.url()).href);
      await page.getByRole('cell', { name: `${node.name} Online` }).waitFor();
      node.kill('SIGKILL');
      await page.getByRole('heading', { name: `Can't reach ${node.name}` }).waitFor();
      await page.getByRole('cell', { name: `${node.name} Status unknown` }).waitFor();
      await page.close();
    });
  },
);
