/** Tests the Results tab of a sweep in a real browser. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { presentArtifacts, type RunArtifactsJson } from '../../../src/http/views/artifacts.ts';
import type { RunResultsJson } from '../../../src/http/views/results.ts';
import type { ModuleView } from '../../../src/runtime/api.ts';
import { assertAccessible, assertFits, noBrowser, openPage } from '../support/browser.ts';
import { scenario } from '../support/scenario.ts';
import type { TestNode } from '../support/test-node.ts';

const sweep = {
  train: {
    strategy: { matrix: { depth: [1, 2, 3], batch: [8, 16] } },
    env: { DEPTH: '${{ matrix.depth }}', BATCH: '${{ matrix.batch }}' },
    outputs: { model: 'model.txt' },
    run: `echo "$DEPTH $BATCH" > model.txt; echo "loss=$(( (DEPTH - 2) * (DEPTH - 2) * DEPTH * 20 + BATCH ))" >> "$SKEIN_OUTPUT"; echo 'note==1+<b>2</b>' >> "$SKEIN_OUTPUT"`,
  },
};

scenario(
  'the web UI shows the results of a parameter sweep',
  { size: 1, shared: true, skip: noBrowser },
  async (cluster, step) => {
    const [node] = cluster.alive as [TestNode];
    const runId = await cluster.submit(node, {
      ledger: cluster.ledger,
      name: 'sweep',
      modules: sweep,
    });
    const { page, wrong } = await openPage(node, `/runs/${runId}?tab=results`, 1440);
    const items = page.getByRole('region', { name: /^Items/ });
    const selected = (text: RegExp): Promise<void> =>
      items.locator('tr.selected', { hasText: text }).waitFor();

    await step(
      'the best item is listed first and selected, and HTML in outputs is escaped',
      async () => {
        await page.getByText('6 of 6 items done').waitFor();
        await selected(/^(?:28|82)8=1\+<b>2<\/b>SucceededLowest/);
        await assertAccessible(page);
      },
    );

    await step('the table, the plot and the matrix share one selection', async () => {
      await page.getByRole('button', { name: 'depth=3 batch=16: 76' }).click();
      await selected(/76=1/);
      await page.locator('.chosen-value', { hasText: '76' }).waitFor();
      const ring = await page.locator('.plot .ring').boundingBox();
      await items.press('ArrowUp');
      await page.locator('.cell[aria-current]', { hasText: '68' }).waitFor();
      await page.mouse.click(ring!.x + ring!.width / 2, ring!.y + ring!.height / 2);
      await selected(/76=1/);
    });

    await step("the selected item's artifact can be downloaded", async () => {
      const [file] = await Promise.all([
        page.waitForEvent('download'),
        page.getByRole('link', { name: 'Download model.txt' }).click(),
      ]);
      assert.equal(await readFile(await file.path(), 'utf8'), '3 16\n');
    });

    await step('the CSV file has the sorted and filtered rows, without formulas', async () => {
      await page.getByRole('button', { name: 'loss', exact: true }).click();
      await selected(/76=1.*Highest/);
      await page.getByLabel('Filter items').fill('batch=8');
      await page.getByText('3 of 6 items match').waitFor();
      const [file] = await Promise.all([
        page.waitForEvent('download'),
        page.getByRole('button', { name: 'Download CSV' }).click(),
      ]);
      const lines = (await readFile(await file.path(), 'utf8')).trimEnd().split('\r\n');
      assert.deepEqual(
        lines.map((line) => line.split(',').slice(3, 5).join(',')),
        ['loss,note', "68,'=1+<b>2</b>", "28,'=1+<b>2</b>", "8,'=1+<b>2</b>"],
      );
    });

    await step('the Artifacts tab loads one page of a large run at a time', async () => {
      const real = await node.get<RunArtifactsJson>(`/api/v1/runs/${runId}/artifacts`);
      assert.deepEqual([real.count, real.files, real.size, real.next], [6, 6, 27, null]);
      // The run's last item is moved to the second page.
      const { files } = real.modules[0]!;
      const filler = Array.from({ length: 95 }, (_, index) => ({ name: `other${index}`, files }));
      const all = [...real.modules.slice(0, 5), ...filler, real.modules[5]!];
      const requested: string[] = [];
      await page.route('**/api/v1/runs/*/artifacts?*', (route) => {
        const wanted = new URL(route.request().url()).searchParams.get('module')!;
        requested.push(wanted);
        const modules = all.map((module) => ({ ...module, items: null }));
        return route.fulfill({
          json: presentArtifacts(modules as unknown as ModuleView[], wanted),
        });
      });
      const preview = page.getByRole('region', { name: 'Preview of model.txt' });
      await page.getByRole('link', { name: 'Artifacts' }).click();
      await page.getByText('Modules 1–100 of 101').waitFor();
      await page.getByTitle('model.txt').nth(1).click();
      await page.getByRole('button', { name: 'Next modules' }).click();
      await preview.getByText('3 16').waitFor();
      await page.reload();
      await page.getByText('Modules 101–101 of 101').waitFor();
      await page.getByRole('button', { name: 'Previous modules' }).click();
      await preview.getByText('1 8').waitFor();
      assert.deepEqual(requested, ['', 'train[5]', 'train[5]', 'train[0]']);
    });

    await step('10,000 items render only the visible rows, and fit a phone', async () => {
      const rows = Array.from({ length: 10_000 }, (_, index): RunResultsJson['rows'][number] => ({
        module: 'train',
        name: `train[${index}]`,
        phase: 'succeeded',
        durationMs: 1000,
        item: { depth: index % 100, batch: Math.floor(index / 100) },
        values: { loss: index + 0.5 },
        valuesDropped: false,
      }));
      const json: RunResultsJson = { runId, itemKeys: ['depth', 'batch'], rows };
      await page.route('**/api/v1/runs/*/results*', (route) => route.fulfill({ json }));
      await page.route('**/api/v1/runs/*/modules/*', (route) =>
        route.fulfill({ json: { files: {} } }),
      );
      await page.goto(new URL(`/runs/${runId}?tab=results`, page.url()).href);
      await items.press('End');
      await selected(/9999\.5/);
      assert.ok((await items.getByRole('row').count()) < 100);
      await page.getByRole('button', { name: /^depth=99 batch=99/ }).waitFor();
      await page.setViewportSize({ width: 360, height: 740 });
      await assertFits(page);
      assert.deepEqual(wrong, []);
      await page.close();
    });
  },
);
