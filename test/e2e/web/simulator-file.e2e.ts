/** The simulator as one file: from a disk, without a node, with the story that was played when it was saved. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { assertAccessible, noBrowser, openAddress, openPage } from '../support/browser.ts';
import { scenario } from '../support/scenario.ts';

const oneNode = { size: 1, shared: true, skip: noBrowser };

scenario('the simulator can be exported as a standalone file', oneNode, async (cluster, step) => {
  const folder = mkdtempSync(path.join(tmpdir(), 'skein-live-'));
  const addressOf = (name: string): string => pathToFileURL(path.join(folder, name)).href;
  try {
    await step('the CLI exports a simulator with interactive fault injection', async () => {
      const file = path.join(folder, 'made.html');
      execFileSync(process.execPath, ['sim/main.ts', '--live', file]);
      const { page, wrong } = await openAddress(addressOf('made.html'));
      await page.getByText(/^anser is the leader\. Any two nodes can fail/).waitFor();
      await page.getByRole('button', { name: /^Kill anser/ }).click();
      await page.getByText('anser is killed.').waitFor();
      await page.getByText(/is elected leader/).waitFor();
      await assertAccessible(page);
      assert.deepEqual(wrong, []);
      await page.close();
    });

    await step('a simulator saved from the web UI replays the same session', async () => {
      const there = await openPage(cluster.node('n0'), '/simulator');
      await there.page.getByRole('button', { name: 'Encode a film' }).click();
      await there.page.getByText('film starts with 26 modules.').waitFor();
      const saving = there.page.waitForEvent('download');
      await there.page.getByRole('button', { name: 'Save as a file' }).click();
      const download = await saving;
      assert.equal(download.suggestedFilename(), 'skein-simulator.html');
      await download.saveAs(path.join(folder, 'saved.html'));
      assert.deepEqual(there.wrong, []);
      await there.page.close();
      const { page, wrong } = await openAddress(addressOf('saved.html'));
      await page.getByText('film starts with 26 modules.').waitFor();
      assert.deepEqual(wrong, []);
      await page.close();
    });
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
});
