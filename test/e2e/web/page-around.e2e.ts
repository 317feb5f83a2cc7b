/** The first-run screen, the overview and the list of runs, in a real browser on real nodes. */
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { AcceptedJson, RunJson } from '../../../src/http/views/runs.ts';
import { assertAccessible, assertFits, noBrowser, openPage, openTabs } from '../support/browser.ts';
import { scenario } from '../support/scenario.ts';
import { until } from '../support/until.ts';

const passing = { copy: { run: 'true' } };
const failing = { copy: { run: 'exit 3' } };
const release = JSON.stringify({
  name: 'release',
  params: { version: { default: '1' } },
  modules: {
    confirm: { wait: { message: 'Publish <i>${{ params.version }}</i>?' }, timeout: '2h' },
  },
});

scenario(
  'the web UI shows a cluster overview and a list of runs',
  { size: 2, skip: noBrowser },
  async (cluster, step) => {
    const { ledger } = cluster;
    const [node, other] = cluster.alive as [(typeof cluster.alive)[0], (typeof cluster.alive)[0]];
    const { page: tab, wrong: errors } = await openPage(node, '/');
    const visit = (path: string): Promise<unknown> => tab.goto(new URL(path, tab.url()).href);
    const finish = async (name: string, phase: 'succeeded' | 'failed'): Promise<RunJson> => {
      const modules = phase === 'failed' ? failing : passing;
      return cluster.final(await cluster.submit(node, { ledger, name, modules }, phase));
    };

    await step(
      'the first-run screen runs each example with one click, also on a phone',
      async () => {
        const examples = ['Split and collect', 'Test a matrix', 'Sweep parameters'];
        await tab.getByText(/Skein is ready on 2 nodes/).waitFor();
        await assertAccessible(tab);
        const { page: phone } = await openPage(node, '/', 390);
        await phone.getByText(/Skein is ready/).waitFor();
        await assertFits(phone);
        await phone.close();
        // The first run ends this screen, so the page is kept from learning about it.
        await tab.route('**/runs?limit=50', (route) => route.abort('connectionreset'));
        const ids = [];
        for (const name of examples) {
          if (ids.length > 0) await tab.goBack();
          await tab.getByRole('region', { name }).getByRole('button').click();
          await tab.waitForURL(/\/runs\/./);
          ids.push(new URL(tab.url()).pathname.split('/')[2]!);
          cluster.accepted.set(ids.at(-1)!, 'succeeded');
        }
        await tab.unrouteAll();
        for (const id of ids) assert.equal((await cluster.final(id)).phase, 'succeeded');
        await visit(`${tab.url()}?tab=results`);
        await tab.getByRole('columnheader', { name: 'loss' }).first().waitFor();
      },
    );

    await step(
      'a failure is listed under "Needs attention" until a later run succeeds or it is dismissed',
      async () => {
        await visit('/');
        await Promise.all(
          ['backup', '<b>album</b>', 'nightly'].map((name) => finish(name, 'failed')),
        );
        const problems = tab.getByRole('list', { name: 'Needs attention' }).getByRole('listitem');
        await problems.nth(2).waitFor();
        await finish('backup', 'succeeded');
        await problems.filter({ hasText: 'backup' }).waitFor({ state: 'detached' });
        await problems
          .filter({ hasText: 'nightly' })
          .getByRole('button', { name: 'Dismiss' })
          .click();
        await tab.reload();
        const album = problems.filter({ hasText: /<b>album<\/b>.*copy: .*3/ });
        await album.waitFor();
        assert.equal(await problems.count(), 1);
        await album.getByRole('button', { name: 'Dismiss' }).click();
      },
    );

    await step(
      'warns about an unschedulable module, but not about a fully busy cluster',
      async () => {
        const { slots } = await node.status();
        const modules = Object.fromEntries(
          Array.from({ length: slots.total + 1 }, (_, at) => [`m${at}`, { run: 'sleep 600' }]),
        );
        const full = await cluster.submit(node, { ledger, name: 'full', modules }, 'cancelled');
        await tab.getByText(/^0 of \d+ done · \d+ running · 1 queued for a free slot$/).waitFor();
        await assertQueued(1);
        assert.equal(await tab.locator('main .warn, main .attention').count(), 0);
        const unfit = { render: { requires: { labels: ['gpu'] }, run: 'true' } };
        const stuck = await cluster.submit(node, { ledger, modules: unfit }, 'cancelled');
        await tab.reload();
        await tab.getByText(/is blocked: requires label gpu/).waitFor();
        for (const id of [full, stuck]) await node.ask('POST', `/api/v1/runs/${id}:cancel`);
      },
    );

    await step('approvals are answered on the overview', async () => {
      const [approved, rejected] = [await ask('2.4', 'succeeded'), await ask('2.5', 'failed')];
      const cards = tab.getByRole('region', { name: /^Approval of confirm/ });
      await cards.nth(1).getByText('Expires in 2 h').waitFor();
      await assertAccessible(tab);
      await visit('/queue');
      await tab.getByText('confirm needs approval: Publish <i>2.4</i>? · Expires in 2 h').waitFor();
      await useAsViewer();
      await tab.goBack();
      await cards
        .filter({ hasText: 'Publish <i>2.4</i>?' })
        .getByRole('button', { name: 'Approve' })
        .click();
      await cards.filter({ hasText: '2.5' }).getByRole('button', { name: 'Reject' }).click();
      await tab.getByLabel('Comment').fill('not yet');
      await tab.getByRole('dialog').getByRole('button', { name: 'Reject' }).click();
      assert.equal((await cluster.final(approved)).phase, 'succeeded');
      assert.equal((await cluster.final(rejected)).moduleList[0]!.values['comment'], 'not yet');
      await until('no approval is shown', async () => (await cards.count()) === 0);
    });

    await step(
      'the run list shows run details and history, and stores filters in the URL',
      async () => {
        await visit('/runs?name=backup');
        const bars = tab.getByRole('list', { name: 'Recent runs of backup' }).getByRole('link');
        assert.match((await bars.nth(1).getAttribute('aria-label')) ?? '', /: Succeeded, /);
        await assertAccessible(tab);
        const rows = tab.getByRole('table', { name: 'Runs' }).locator('tbody tr');
        const shows = (text: RegExp): Promise<unknown> =>
          until(`only ${text} is listed`, async () => {
            const texts = await rows.allTextContents();
            return texts.length === 1 && text.test(texts[0]!);
          });
        await tab.getByRole('combobox', { name: 'Pipeline' }).selectOption('All pipelines');
        await tab.getByRole('searchbox').fill('version=2.4');
        await shows(/Succeeded.*release.*version=2\.4.*Manual/);
        await tab.getByRole('combobox', { name: 'Trigger' }).selectOption('Schedule');
        await tab.getByRole('button', { name: 'Clear filters' }).click();
        await tab.getByRole('button', { name: 'Failed 4' }).click();
        await tab.getByRole('searchbox').fill('ALB');
        await tab.getByLabel('Time range').selectOption('Last hour');
        assert.match(tab.url(), /phase=failed.*find=ALB.*since=1h/);
        await tab.reload();
        await shows(/<b>album<\/b>.*copy: .*3/);
        await rows.getByRole('link').click();
        await tab.getByRole('heading', { level: 1, name: /album/ }).waitFor();
      },
    );

    await step('runs are paged, and modules of an old run still count as queued', async () => {
      const modules = { render: { requires: { labels: ['gpu'] }, run: 'true' } };
      const old = await cluster.submit(node, { ledger, modules }, 'cancelled');
      const skipped = { ledger, name: 'filler', modules: { skip: { if: 'false', run: 'true' } } };
      await Promise.all(
        Array.from({ length: 52 }, () => cluster.submit(node, skipped, 'succeeded')),
      );
      await visit('/');
      await assertQueued(1);
      await node.ask('POST', `/api/v1/runs/${old}:cancel`);
      await visit('/runs?find=filler');
      await tab.getByRole('button', { name: 'Next' }).click();
      await tab.getByText('Showing 2 of 52 runs').waitFor();
      assert.ok(await tab.getByRole('button', { name: 'Next' }).isDisabled());
      await tab.getByRole('button', { name: 'Previous' }).click();
      await tab.getByText('Showing 50 of 52 runs').waitFor();
    });

    await step('search never opens a run that matched only the previous text', async () => {
      await tab.route('**/runs?*find=trigg*', () => undefined);
      await tab.keyboard.press('/');
      await tab.getByRole('listbox').getByText('filler').first().waitFor();
      await tab.keyboard.insertText('trigg');
      await tab.getByRole('listbox').getByText('Settings').waitFor({ state: 'detached' });
      await tab.keyboard.press('Enter');
      assert.equal(new URL(tab.url()).pathname, '/triggers');
      await tab.unrouteAll();
    });

    await step('selecting an unreadable pipeline file clears the editor', async () => {
      const directory = join(cluster.root, 'project');
      mkdirSync(directory);
      writeFileSync(join(directory, 'pipeline.yaml'), JSON.stringify({ modules: passing }));
      writeFileSync(join(directory, 'broken.yaml'), Buffer.from([0xc3, 0x28]));
      await visit('/new');
      await tab.getByLabel('Open a directory').setInputFiles(directory);
      const editor = tab.getByRole('textbox', { name: 'Pipeline', exact: true });
      await until('the pipeline is open', async () => (await editor.inputValue()) !== '');
      await tab.getByRole('combobox', { name: 'Pipeline file' }).selectOption('broken.yaml');
      await tab.getByText(/^broken\.yaml .*UTF/).waitFor();
      assert.equal(await editor.inputValue(), '');
    });

    await step('on a phone nothing scrolls sideways', async () => {
      await finish('long-name-'.repeat(6), 'failed');
      await tab.setViewportSize({ width: 360, height: 740 });
      for (const path of ['/', '/runs']) {
        await visit(path);
        await tab
          .getByRole('link', { name: /long-name/ })
          .first()
          .waitFor();
        await assertFits(tab);
      }
      assert.deepEqual(errors, []);
      await tab.close();
    });

    await step(
      'a double click cancels a run once, and only a second cancel stops its clean-up',
      async () => {
        const modules = {
          long: { run: 'sleep 600' },
          tidy: { needs: ['long'], if: 'always()', run: 'sleep 600' },
        };
        const id = await cluster.submit(node, { ledger, name: 'tidied', modules }, 'cancelled');
        await cluster.run(id, 'has begun', (run) => run.modules.claimed === 1);
        const { page, wrong } = await openPage(other, `/runs/${id}`);
        const elsewhere = await openPage(node, `/runs/${id}`);
        await elsewhere.page.getByRole('button', { name: 'Cancel run' }).waitFor();
        await page.getByRole('button', { name: 'Cancel run' }).click();
        await page.getByRole('dialog').getByRole('button', { name: 'Cancel run' }).dblclick();
        const further = { name: 'Cancel cleanup' };
        await page.getByRole('button', further).waitFor();
        await elsewhere.page.getByRole('button', further).waitFor();
        await cluster.run(id, 'cleans up', ({ moduleList }) => moduleList[1]!.phase === 'running');
        await page.reload();
        await assertAccessible(page);
        await page.getByRole('button', further).click();
        await page.getByRole('dialog').getByRole('button', further).click();
        await page.getByRole('button', { name: 'Rerun failed' }).waitFor();
        assert.equal((await cluster.final(id)).moduleList[1]!.phase, 'cancelled');
        assert.deepEqual([...wrong, ...elsewhere.wrong], []);
        await elsewhere.page.close();
        await page.close();
      },
    );

    await step(
      'all tabs follow a run to completion despite the browser connection limit',
      async () => {
        const sign = join(tmpdir(), `skein-sign-${process.pid}`);
        const modules = {
          quick: { run: `until [ -e ${sign} ]; do sleep 0.1; done; rm ${sign}` },
          long: { run: 'sleep 600' },
        };
        const id = await cluster.submit(node, { ledger, name: 'tabs', modules }, 'cancelled');
        const tabs = await openTabs(node, `/runs/${id}`, 4);
        for (const page of tabs) await page.getByText(/^0 of 2\b/).waitFor();
        writeFileSync(sign, '');
        for (const page of tabs) await page.getByText(/^1 of 2\b/).waitFor();
        await node.ask('POST', `/api/v1/runs/${id}:cancel`);
        for (const page of tabs) await page.getByRole('button', { name: 'Rerun failed' }).waitFor();
        await tabs[0]!.context().close();
      },
    );

    /** Waits until the overview shows `count` queued modules, and compares the sidebar with it. */
    async function assertQueued(count: number): Promise<void> {
      await tab
        .getByRole('region', { name: 'Summary' })
        .getByText(`Queued${count} module`)
        .waitFor();
      assert.equal(await tab.locator('.sidebar [href="/queue"] .tally').textContent(), `${count}`);
    }

    async function useAsViewer(): Promise<void> {
      const { body } = await node.ask('POST', '/api/v1/tokens', { name: 'guest', role: 'viewer' });
      const { page } = await openPage(node, '/api');
      await page.setExtraHTTPHeaders({
        authorization: `Bearer ${(body as { token: string }).token}`,
      });
      for (const [path, names] of [
        ['/', ['New run', 'Approve', 'Reject']],
        ['/runs', ['New run']],
        ['/queue', ['Pause queue…']],
      ] as const) {
        await page.goto(new URL(path, page.url()).href);
        for (const name of names) {
          const control = page.getByRole('button', { name, exact: true, disabled: true }).first();
          assert.match((await control.getAttribute('title'))!, /^Requires the \w+ role/);
        }
      }
      await page.close();
    }

    async function ask(version: string, phase: RunJson['phase']): Promise<string> {
      const { body } = await node.ask('POST', '/api/v1/runs', {
        pipeline: release,
        params: { version },
      });
      const { runId } = body as AcceptedJson;
      cluster.accepted.set(runId, phase);
      return runId;
    }
  },
);
