/** Tests the simulator in the web UI of a real node, as a newcomer would use it. */
import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import { assertAccessible, assertFits, noBrowser, openPage } from '../support/browser.ts';
import { scenario } from '../support/scenario.ts';

const oneNode = { size: 1, shared: true, skip: noBrowser };

scenario(
  'the browser simulator lets a user inject faults and replay them',
  oneNode,
  async (cluster, step) => {
    const node = cluster.node('n0');

    await step('a click kills the leader, and the UI shows the effect', async () => {
      const { page, wrong } = await openPage(node, '/simulator');
      // Messages are drawn only if motion is allowed.
      await page.emulateMedia({ reducedMotion: 'no-preference' });
      await page.getByText(/^anser is the leader\. Any two nodes can fail/).waitFor();
      await page.getByRole('button', { name: 'Encode a film' }).click();
      await page.getByText('film starts with 26 modules.').waitFor();
      await page.getByRole('button', { name: /^anser/ }).click();
      await assertAccessible(page);
      await page.getByRole('button', { name: /^Kill The process/ }).click();
      await page.getByText('anser is killed.').waitFor();
      await page.getByText(/is elected leader/).waitFor();
      await assertAccessible(page);
      assert.deepEqual(wrong, []);
      await page.close();
    });

    await step('drawing a line partitions the network, and the URL reproduces it', async () => {
      const { page, wrong } = await openPage(node, '/simulator');
      const field = await page.locator('.arena').boundingBox();
      const { x, y, width, height } = field!;
      await page.mouse.move(x + 5, y + height * 0.6);
      await page.mouse.down();
      await page.mouse.move(x + width - 5, y + height * 0.6, { steps: 4 });
      await page.mouse.up();
      const cut = /^The network is partitioned: (?=.*chen)(?=.*dafila)/;
      await page.getByText(cut).waitFor();
      await page.getByRole('button', { name: 'Pause' }).click();
      await page.waitForURL(/\+cut\+/);
      const there = await openPage(node, new URL(page.url()).hash.replace('#', '/simulator#'));
      await there.page.getByText(cut).waitFor();
      assert.equal(await timeOf(there.page, cut), await timeOf(page, cut));
      await page.getByRole('button', { name: 'Heal the network' }).click();
      await page.getByText('The network is healed: all nodes can reach each other.').waitFor();
      assert.deepEqual([...wrong, ...there.wrong], []);
      await there.page.close();
      await page.close();
    });

    await step(
      'says that modules ran twice if both sides of a partition finish a run',
      async () => {
        const machines = 'anser:4,branta:4,chen:4,dafila:4,eider:4';
        const actions = '500ms+cut+1,2/3,4,5;2500ms+submit+film';
        const { page } = await openPage(
          node,
          `/simulator#seed=1&machines=${machines}&do=${actions}`,
        );
        await page
          .getByText(/modules ran twice\./)
          .first()
          .waitFor({ timeout: 120_000 });
        assert.equal(await page.getByText('No module had to run twice').count(), 0);
        await page.close();
      },
    );

    await step('rewinds and branches the simulation by keyboard alone', async () => {
      const { page, wrong } = await openPage(node, '/simulator');
      const branta = page.getByRole('button', { name: /^branta/ });
      const menu = page.locator('.hands button:focus');
      await branta.press('Enter');
      await menu.waitFor();
      await page.keyboard.press('Escape');
      await menu.waitFor({ state: 'detached' });
      await branta.press('Enter');
      await menu.waitFor();
      await page.keyboard.press('Tab');
      await page.keyboard.press('Enter');
      await page.getByText('branta loses power.').waitFor();
      await page.getByRole('button', { name: 'Pause' }).press('Enter');
      await page.getByRole('slider', { name: 'Timeline' }).press('Home');
      await branta.filter({ hasText: 'voter' }).waitFor();
      await page.getByText('Partition the network').press('Enter');
      await page.getByRole('checkbox', { name: 'anser' }).press('Space');
      await page.getByRole('button', { name: 'Create partition' }).press('Enter');
      await page.getByText(/^The network is partitioned: /).waitFor();
      assert.equal(await page.getByText('branta loses power.').count(), 0);
      await page.waitForURL(/&do=0ms\+cut\+1\/2,3,4,5$/);
      assert.deepEqual(wrong, []);
      await page.close();
    });
  },
);

scenario(
  'the browser simulator can start from the state of a real cluster',
  oneNode,
  async (cluster, step) => {
    const node = cluster.node('n0');

    await step('simulates the loss of the selected node with its current modules', async () => {
      const modules = { render: { run: 'sleep 600' }, pack: { needs: ['render'], run: 'true' } };
      const work = { ledger: cluster.ledger, name: '<i>film</i>', modules };
      const runId = await cluster.submit(node, work, 'cancelled');
      await cluster.run(runId, 'is under way', ({ phase }) => phase === 'running');
      const { page, wrong } = await openPage(node, '/machines');
      await page.getByRole('link', { name: 'Open in simulator' }).click();
      await page.getByRole('button', { name: /^n0/ }).filter({ hasText: 'render' }).waitFor();
      await page.getByText('n0 loses power.').waitFor();
      await page.getByText('Too few nodes are connected.').waitFor();
      await page.getByRole('list', { name: 'Runs' }).getByText('<i>film</i> #').waitFor();
      await page.getByText('My cluster').click();
      await assertAccessible(page);
      // Whoever gets the address has no node to ask.
      const there = await openPage(node, `/simulator${new URL(page.url()).hash}`);
      await there.page.getByText('n0 loses power.').waitFor();
      assert.deepEqual([...wrong, ...there.wrong], []);
      await there.page.close();
      await page.close();
      await node.ask('POST', `/api/v1/runs/${runId}:cancel`);
    });

    await step('simulates a pipeline file on two nodes, of which one takes over', async () => {
      const { page, wrong } = await openPage(node, '/simulator');
      const start = async (text: string): Promise<void> => {
        await page.getByText('New cluster').click();
        await page.getByLabel('Nodes', { exact: true }).and(page.locator('input')).fill('2');
        const file = { name: 'own.yaml', mimeType: 'text/yaml', buffer: Buffer.from(text) };
        await page.getByLabel('Pipeline file').setInputFiles(file);
        await assertAccessible(page);
        await page.getByRole('button', { name: 'Start', exact: true }).click();
      };
      await start('name: own\nmodules:\n  pack: { run: make, duration: 1m, cache: true }\n');
      await page.getByText('own starts with 1 module.').waitFor();
      await page.getByText('Note: pack: no cached result is reused.').waitFor();
      await page.getByRole('button', { name: /^Kill .*\(leader\)$/ }).click();
      for (let step = 0; step < 3; step += 1)
        await page.getByRole('button', { name: 'Faster' }).click();
      await page.getByText(/takes over without \w+, and continues all runs/).waitFor();
      assert.deepEqual(wrong, []);
      await start('name: own\nmodules:\n  pack: { run: make, needs: nothing }\n');
      await page
        .getByRole('alert')
        .getByText(/own\.yaml:3[^]*nothing/)
        .waitFor();
      await page.close();
    });

    await step('only one menu is open at a time', async () => {
      const { page } = await openPage(node, '/simulator');
      const open = page.locator('.doors details[open]');
      await page.getByText('Scenarios').click();
      await page.getByText('My cluster').press('Enter');
      assert.deepEqual(await open.locator('summary').allTextContents(), ['My cluster']);
      await page.keyboard.press('Escape');
      assert.equal(await open.count(), 0);
      await page.close();
    });

    await step('an invalid URL shows an error and a default cluster', async () => {
      const { page } = await openPage(node, '/simulator#machines=<b>x</b>:2&do=5s+explode+1');
      await page
        .getByRole('alert')
        .getByText(/cannot be replayed: .*explode/)
        .waitFor();
      await page.getByText(/^anser is the leader\. Any .* can fail/).waitFor();
      await page.close();
    });

    await step('on a phone nothing scrolls sideways, and all controls can be tapped', async () => {
      const { page } = await openPage(node, '/simulator', 360);
      await page.getByRole('button', { name: /^chen/ }).click();
      await assertFits(page);
      const small =
        await page.evaluate(`[...document.querySelectorAll('main :is(button, summary, input)')]
      .filter((element) => element.checkVisibility())
      .map((element) => [element.outerHTML.slice(0, 80), element.getBoundingClientRect()])
      .filter(([, { width, height }]) => width < 24 || height < 24)`);
      assert.deepEqual(small, []);
      await page.close();
    });
  },
);

/** When it happened, as the page tells it. */
function timeOf(page: Page, text: RegExp): Promise<string | null> {
  return page
    .locator('li', { has: page.getByText(text) })
    .getByRole('button')
    .textContent();
}
