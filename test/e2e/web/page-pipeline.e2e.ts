/** The page of a pipeline, expired runs and the audit log, in a real browser on a real node. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import type { Page } from 'playwright-core';
import type { TriggerJson } from '../../../src/features/triggers/http/trigger-views.ts';
import type { HistoryJson } from '../../../src/features/history/http/views.ts';
import type { AcceptedJson, RunJson } from '../../../src/http/views/runs.ts';
import { assertAccessible, assertFits, noBrowser, openPage } from '../support/browser.ts';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';
import { until } from '../support/until.ts';

const NAME = '<b>sums</b>/*';
const pipeline = `name: '${NAME}'
on: { schedule: '30 3 29 2 *' }
params:
  code: { type: integer, default: 0 }
  dirs: { default: /srv }
modules:
  fetch: { run: 'true' }
  add: { needs: fetch, run: 'exit \${{ params.code }}' }
  send: { needs: add, run: 'true' }
`;

/** Changes the node's answers about a run, because no run expires within ten minutes. */
async function showAsExpired(page: Page, runId: string): Promise<void> {
  const problem = { status: 404, detail: 'No such run' };
  await page.route(`**/runs/${runId}/table`, (route) =>
    route.fulfill({ status: 404, json: problem }),
  );
  await page.route('**/api/v1/history?*', async (route) => {
    const history = (await (await route.fetch()).json()) as HistoryJson;
    const runs = history.runs.map((run) => ({ ...run, hasDetails: run.runId !== runId }));
    await route.fulfill({ json: { ...history, runs } });
  });
}

scenario(
  "the web UI shows a pipeline's history and starts it with parameters",
  { size: 1, shared: true, skip: noBrowser },
  async (cluster, step) => {
    const node = cluster.alive[0]!;
    const file = path.join(cluster.newDirectory(), 'sums.yaml');
    writeFileSync(file, pipeline);
    const words = ['trigger', 'add', file, '--name', 'leap', '-p', 'dirs=/a\n/b'];
    const added = await runCli(cluster, [...words, '--data-dir', node.dataDir]);
    assert.equal(added.code, 0, added.stderr);
    const finish = async (code: number): Promise<RunJson> => {
      const { body } = await node.ask('POST', '/api/v1/triggers/leap:run', { params: { code } });
      return cluster.final((body as AcceptedJson).runId);
    };
    const failed = await finish(3);
    await finish(0);
    const newest = await finish(0);
    const { page, wrong } = await openPage(node, '/', 1440);
    await showAsExpired(page, failed.runId);
    const click = (name: string) => page.getByRole('button', { name, exact: true }).click();
    const grid = page.getByRole('table', { name: 'Modules by run' });

    await step('the search leads to the grid, which includes an expired run', async () => {
      await click('Search');
      await page.getByRole('combobox', { name: /^Search/ }).fill('sums');
      await page.getByRole('option', { name: /pipeline$/ }).click();
      await page.getByRole('heading', { level: 1, name: NAME }).waitFor();
      await page.getByText('67% 2 of 3').waitFor();
      assert.deepEqual(await grid.getByRole('rowheader').allTextContents(), [
        'fetch',
        'add',
        'send',
      ]);
      await assertAccessible(page);
      await page.setViewportSize({ width: 390, height: 740 });
      await assertFits(page);
      await page.setViewportSize({ width: 1440, height: 740 });
      await grid
        .getByRole('link', { name: `Run ${newest.shortId}` })
        .first()
        .focus();
      for (const key of ['Down', 'Down', 'Left', 'Left']) await page.keyboard.press(`Arrow${key}`);
      assert.match((await page.locator(':focus').getAttribute('title'))!, /^add in .*: Failed/);
      assert.deepEqual(wrong.splice(0), []);
      await page.keyboard.press('Enter');
      await page.getByText('This run has expired').waitFor();
      await page.getByText(/^add: .*3/).waitFor();
      await page.getByText('code=3').waitFor();
      await page.unrouteAll({ behavior: 'ignoreErrors' });
      // The browser logs the request for the run's details.
      assert.ok(wrong.splice(0).every((text) => text.includes('404')));
    });

    await step(
      '"Run now" starts nothing if the trigger is updated at the last moment',
      async () => {
        await page.getByRole('link', { name: NAME }).click();
        await page.getByRole('link', { name: 'leap' }).waitFor();
        await click('Run now');
        await page.getByLabel('dirs').waitFor();
        await page.route(
          /:run$/,
          async (route) => {
            writeFileSync(file, pipeline.replace('/srv', '/opt'));
            await runCli(cluster, [...words, '--data-dir', node.dataDir]);
            await route.continue();
          },
          { times: 1 },
        );
        await click('Start');
        await page.getByText('was changed in the meantime. Open Run now again').waitFor();
        assert.equal((await node.get<TriggerJson>('/api/v1/triggers/leap')).history.length, 3);
        assert.ok(wrong.splice(0).every((text) => text.includes('409')));
        await click('Cancel');
      },
    );

    await step(
      '"Run now" keeps the lines of a parameter, and leaves the trigger as it is',
      async () => {
        await click('Run now');
        await page.getByLabel('dirs').press('Control+End');
        await page.keyboard.type('2');
        await click('Start');
        await page.waitForURL(/\/runs\/./);
        const run = await cluster.final(new URL(page.url()).pathname.split('/')[2]!);
        assert.deepEqual([run.params, run.trigger?.name], [{ code: 0, dirs: '/a\n/b2' }, 'leap']);
        assert.equal(
          (await node.get<TriggerJson>('/api/v1/triggers/leap')).params['dirs'],
          '/a\n/b',
        );
      },
    );

    await step('keeping and releasing a run appears in the audit log', async () => {
      const kept = page.getByRole('term').filter({ hasText: 'Kept' });
      await page.getByRole('button', { name: 'Rerun all' }).waitFor();
      await page.getByLabel('More actions').click();
      await click('Keep this run');
      await kept.waitFor();
      await page.getByLabel('More actions').click();
      await click('Release this run');
      await click('Release');
      await kept.waitFor({ state: 'detached' });
      await page.getByRole('link', { name: 'Audit log' }).click();
      await page.getByRole('cell', { name: /released run \w+ \(<b>sums/ }).waitFor();
      await assertAccessible(page);
      await page.getByRole('combobox', { name: 'Action' }).selectOption('runs.keep');
      const changes = page.getByRole('table', { name: 'Changes' }).locator('.of-change');
      await until('one change is listed', async () => (await changes.count()) === 1);
      await changes.filter({ hasText: 'kept run' }).getByRole('link').waitFor();
      assert.deepEqual(wrong, []);
    });

    await step('a deleted run keeps its name in the audit log, and is not a link', async () => {
      await node.ask('DELETE', `/api/v1/runs/${failed.runId}`);
      await page.getByRole('combobox', { name: 'Action' }).selectOption('All actions');
      const change = page.getByRole('cell', { name: `started run ${failed.shortId} (${NAME})` });
      await change.getByText('Deleted').waitFor();
      assert.equal(await change.getByRole('link').count(), 0);
      await page.goto(new URL(`/runs/${failed.runId}`, page.url()).href);
      await page.getByText('It may have been deleted').waitFor();
    });

    await step('the navigation leads to the pipeline, whose grid fills its card', async () => {
      await page.getByRole('link', { name: 'Pipelines' }).click();
      await page.getByRole('link', { name: NAME }).click();
      const table = await grid.boundingBox();
      const frame = await page.locator('.module-grid').boundingBox();
      assert.ok(table!.width > 0.9 * frame!.width);
    });

    await step("an earlier run's pipeline replaces a draft only after a question", async () => {
      const editor = page.locator('textarea').first();
      await page.goto(new URL('/new', page.url()).href);
      await editor.fill('name: draft');
      await page.getByRole('link', { name: 'Runs' }).first().click();
      await page.getByRole('link', { name: newest.shortId }).click();
      // An open dialog can keep the click from returning.
      const dismissed = page.waitForEvent('dialog').then((dialog) => dialog.dismiss());
      await page.getByRole('link', { name: 'Edit and rerun' }).first().click();
      await dismissed;
      assert.equal(await editor.inputValue(), 'name: draft');
    });
    await page.close();
  },
);
