/** Tests a run's graph in a real browser. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import type { AcceptedJson } from '../../../src/http/views/runs.ts';
import { assertAccessible, noBrowser, openPage } from '../support/browser.ts';
import { scenario } from '../support/scenario.ts';

const example = new URL('../../../examples/four-modules/pipeline.yaml', import.meta.url);

scenario(
  "the graph shows each module's wave, node and whole name",
  { size: 1, shared: true, skip: noBrowser },
  async (cluster) => {
    const node = cluster.alive[0]!;
    const pipeline = readFileSync(example, 'utf8');
    const { runId } = (await node.ask('POST', '/api/v1/runs', { pipeline })).body as AcceptedJson;
    await cluster.run(runId, 'ended', ({ phase }) => phase === 'succeeded');
    for (const width of [1280, 390]) {
      const { page, wrong } = await openPage(node, `/runs/${runId}`, width);
      const cards = page.locator('.drawing .module');
      await cards.filter({ hasText: node.name }).nth(3).waitFor();
      assert.deepEqual(await page.locator('.wave').allTextContents(), [
        'Wave 1',
        'Wave 2',
        'Wave 3',
      ]);
      const waveOf = (name: string) => cards.filter({ hasText: name }).getAttribute('title');
      assert.match((await waveOf('ValidateEnvironment'))!, /Wave 1/);
      const clipped = await cards
        .locator('.clip')
        .evaluateAll((texts) => texts.filter((text) => text.scrollWidth > text.clientWidth).length);
      assert.equal(clipped, 0);
      await assertAccessible(page);
      assert.deepEqual(wrong, []);
      await page.close();
    }
  },
);
