/** A link of the web UI opens what it was made for, and logs and results say what is true. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { noBrowser, openPage } from '../support/browser.ts';
import { scenario } from '../support/scenario.ts';

scenario(
  'the links, logs and results of the web UI',
  { size: 1, shared: true, skip: noBrowser },
  async (cluster, step) => {
    const node = cluster.node('n0');
    const { ledger } = cluster;
    const gate = join(cluster.newDirectory(), 'gate');
    const modules = {
      first: { run: 'seq 1 12000 | sed s/^/line/' },
      second: {
        needs: ['first'],
        run: `echo one; echo two; until test -e ${gate}; do sleep 0.1; done; echo later`,
      },
    };
    const runId = await cluster.submit(node, { ledger, name: 'logs', modules });
    await cluster.run(
      runId,
      'runs its second module',
      (run) => run.modules.succeeded + run.modules.claimed === 2,
    );
    const { page, wrong } = await openPage(node, `/runs/${runId}?tab=logs`);
    const { origin } = new URL(page.url());
    const search = page.getByLabel('Search the log');
    const linkTo = async (text: string): Promise<string> => {
      await page.locator('.log li', { hasText: text }).getByRole('link').click();
      return page.url();
    };
    const awaitChosen = (text: string): Promise<void> =>
      page.locator('.log .chosen', { hasText: text }).waitFor();
    const link = await linkTo('two');

    await step('a search follows a growing log', async () => {
      await search.fill('later');
      await page.getByText('0 matches').waitFor();
      writeFileSync(gate, '');
      await page.getByText('1 match', { exact: true }).waitFor();
      await cluster.final(runId);
    });

    await step(
      'a link to a line of a running run opens that line after the run has ended',
      async () => {
        await page.goto(link);
        await awaitChosen('two');
        await page.getByRole('region', { name: 'Logs of second' }).waitFor();
      },
    );

    await step('a link to a line that is no hit of the search opens that line', async () => {
      await search.fill('later');
      await awaitChosen('later');
      await page.goto(await linkTo('one'));
      await page.getByText('1 match', { exact: true }).waitFor();
      assert.match(await page.locator('.log .chosen').innerText(), /one/);
    });

    await step('a long log jumps to its start, and says which hits cannot be reached', async () => {
      await page.goto(`${origin}/runs/${runId}?tab=logs&log=first`);
      await page.getByText('line12000').waitFor();
      await page.getByRole('region', { name: 'Logs of first' }).press('Home');
      await page.getByText('line1', { exact: true }).waitFor();
      assert.equal(await page.evaluate(`document.querySelector('.log').scrollTop`), 0);
      await search.fill('line');
      await page.getByText('The arrows reach only the last 10,000').waitFor();
    });

    await step('a link to something that is gone says so', async () => {
      for (const [path, text] of [
        ['/triggers?trigger=gone', 'This trigger does not exist'],
        ['/machines?machine=gone', 'This node is not in the cluster'],
        [`/runs/${runId}?tab=logs&log=gone`, 'This run has no module named gone'],
        [`/runs/${runId}?tab=logs&log=second&line=1.1`, 'The linked line is not in this log'],
      ] as const) {
        await page.goto(`${origin}${path}`);
        await page.getByText(text).waitFor();
        assert.equal(await page.getByRole('button', { name: 'Drain' }).count(), 0);
      }
    });

    await step(
      'close results can be told apart and filtered, and a failed item is not the lowest',
      async () => {
        const train = {
          strategy: {
            'fail-fast': false,
            matrix: { model: ['resnet 1', 'resnet 50', 'resnet 90'] },
          },
          env: { MODEL: '${{ matrix.model }}' },
          run: 'size=${MODEL#* }; echo "loss=0.99999${size}1234" >> "$SKEIN_OUTPUT"; test $size != 1',
        };
        const sweep = await cluster.submit(
          node,
          { ledger, name: 'close', modules: { train } },
          'failed',
        );
        await cluster.final(sweep);
        await page.goto(`${origin}/runs/${sweep}?tab=results`);
        const rows = page.getByRole('region', { name: /^Items/ }).locator('tbody tr');
        await rows.filter({ hasText: /resnet 50\s*0\.999995.*Lowest/ }).waitFor();
        await rows.filter({ hasText: /resnet 90\s*0\.999999/ }).waitFor();
        for (const text of ['model=resnet 50', 'loss=0.999995']) {
          await page.getByLabel('Filter items').fill('nothing');
          await page.getByLabel('Filter items').fill(text);
          await page.getByText('1 of 3 items match').waitFor();
        }
      },
    );

    await step(
      "the cost of a node's failure does not count a matrix beside its items",
      async () => {
        const work = { strategy: { matrix: { part: [1, 2, 3] } }, run: 'sleep 600' };
        const matrix = await cluster.submit(
          node,
          { ledger, name: 'matrix', modules: { work } },
          'cancelled',
        );
        await cluster.run(matrix, 'is running', (run) => run.modules.claimed > 0);
        await page.goto(`${origin}/machines`);
        await page
          .getByRole('list', { name: 'Consequences' })
          .getByText('3 modules would have to wait')
          .waitFor();
        await node.ask('POST', `/api/v1/runs/${matrix}:cancel`);
        await cluster.final(matrix);
      },
    );

    await step('the API page sends the module that the user enters', async () => {
      await page.goto(`${origin}/api?find=Get+a+module`);
      await page.locator('summary', { hasText: /\{module\} Get a module$/ }).click();
      await page.getByRole('textbox', { name: 'run' }).fill(runId);
      await page.getByRole('textbox', { name: 'module' }).fill('second');
      await page.getByRole('button', { name: 'Send request' }).click();
      await page.getByLabel('Response', { exact: true }).getByText('"name": "second"').waitFor();
    });
    assert.deepEqual(wrong, []);
    await page.close();
  },
);
