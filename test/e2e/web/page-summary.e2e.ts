/** Tests the summaries of modules in a real browser, on the command line and in the API. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import type { ModuleJson } from '../../../src/http/views/runs.ts';
import { assertAccessible, noBrowser, openPage } from '../support/browser.ts';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';
import type { TestNode } from '../support/test-node.ts';

const REPORT = `| Suite | Passed |
|---|--:|
| **unit** | 41 |

<b>raw</b> ![badge](http://localhost/badge.png) [script](javascript:void(0)) [details](http://localhost/details)
`;

scenario(
  'modules show their summaries',
  { size: 1, shared: true, skip: noBrowser },
  async (cluster, step) => {
    const [node] = cluster.alive as [TestNode];
    const after = (gate: string): string =>
      `until [ -e ${cluster.ledger}.${gate} ]; do sleep 0.05; done`;
    const open = (gate: string): void => writeFileSync(`${cluster.ledger}.${gate}`, '');
    const modules = {
      test: {
        cache: true,
        env: { REPORT },
        steps: [
          { run: `${after('test')}; echo '## Tests' > "$GITHUB_STEP_SUMMARY"` },
          { run: 'printf %s "$REPORT" > "$GITHUB_STEP_SUMMARY"' },
        ],
      },
      lint: {
        needs: ['test'],
        run: `${after('lint')}; echo '3 errors' >> $GITHUB_STEP_SUMMARY; exit 1`,
      },
    };
    const submit = (): Promise<string> =>
      cluster.submit(node, { ledger: cluster.ledger, name: 'summaries', modules });
    const runId = await submit();
    const { page, wrong } = await openPage(node, `/runs/${runId}`, 1440);
    const card = page.getByRole('region', { name: 'Summary of test' });

    await step('a summary appears while the run continues', async () => {
      await page.getByRole('link', { name: 'Timeline' }).waitFor();
      open('test');
      await card.getByRole('heading', { name: 'Tests' }).waitFor();
      await card.getByRole('cell', { name: '41' }).waitFor();
    });

    await step('HTML stays text, images are not loaded, and only web links work', async () => {
      await card.getByText('<b>raw</b> badge script details').waitFor();
      assert.deepEqual(await card.locator('a, img').allTextContents(), ['details']);
    });

    await step('a failed module has its summary', async () => {
      open('lint');
      await page.getByRole('region', { name: 'Summary of lint' }).getByText('3 errors').waitFor();
      await assertAccessible(page);
      assert.deepEqual(wrong, []);
      await page.close();
    });

    await step('the command line prints the summaries, also of a cached module', async () => {
      const runs = (...args: string[]) =>
        runCli(cluster, ['runs', ...args, '--data-dir', node.dataDir]);
      const again = await submit();
      await runs('wait', again);
      const text = `## Tests\n\n${REPORT}`;
      const { note, log } = await node.get<ModuleJson>(`/api/v1/runs/${again}/modules/test`);
      assert.match(note, /cached/);
      assert.equal(log?.summary?.size, text.length);
      assert.equal((await runs('summary', again, 'test')).stdout, text);
      const all = await runs('summary', again);
      assert.equal(all.stdout, `# test\n\n${text}\n# lint\n\n3 errors\n\n`);
    });
  },
);
