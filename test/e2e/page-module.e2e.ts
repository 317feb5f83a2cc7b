/** A module on the page: what it printed, what it was told, what it left, and the run once more with other values. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import type { AcceptedJson, ModuleJson } from '../../src/io/http/views/runs.ts';
import { assertAccessible, assertFits, noBrowser, openPage } from './support/browser.ts';
import { scenario } from './support/scenario.ts';
import type { TestNode } from './support/test-node.ts';
import { until } from './support/until.ts';

const LINES = 300_000;

/** A picture of one dot. */
const dot =
  'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==';

const talk = `name: talk
params:
  colour: { enum: [red, blue], default: red }
  times: { type: number, default: 1.5 }
modules:
  talk:
    env: { COLOUR: '\${{ params.colour }}', TIMES: '\${{ params.times }}' }
    outputs: { picture: dot.png, page: page.html, all: 'all/**' }
    run: |
      seq 1 ${LINES} | sed 's/$/ is a number/; s/99999 is/99999 <b>is<\\/b>/'
      printf 'half\\rwhole \\033[31mNee\\033[0mdle\\n%s %s\\n' "$COLOUR" "$TIMES"
      echo ${dot} | base64 -d > dot.png
      mkdir all; cp dot.png all/one.png; echo two > all/two.txt
      echo '<script>alert(1)</script>' > page.html
`;

scenario('a module on the page', { size: 3, skip: noBrowser }, async (cluster, step) => {
  const node = cluster.alive[0]!;
  const runId = await submit(node, talk);
  await cluster.run(runId, 'ended', ({ phase }) => phase === 'succeeded');
  const path = `/runs/${runId}?module=talk`;

  await step('the end of a long log is there at once, and search counts all of it', async () => {
    const { page, wrong } = await openPage(node, path);
    const log = page.getByRole('region', { name: 'Logs of talk' });
    await log.getByText('red 1.5').waitFor();
    assert.ok((await log.locator('[data-place]').count()) < 1000);
    const search = page.getByRole('searchbox', { name: 'Search the log' });
    await search.fill('needle');
    await page.getByText('1 match', { exact: true }).waitFor();
    await search.fill('99999 <B>');
    await page.getByText('3 matches in 3 lines (3 of 3)').waitFor();
    await search.press('Enter');
    await page.getByText('(2 of 3)').waitFor();
    await log.locator('.chosen', { hasText: '199999 <b>is</b> a number' }).waitFor();
    await assertAccessible(page);
    // The address of the line is that of the page.
    await page.reload();
    await log.locator('.chosen', { hasText: '199999 <b>is</b> a number' }).waitFor();
    await log.getByText('199998 is a number').waitFor();
    await page.getByRole('button', { name: 'Jump to end' }).click();
    await log.getByText('red 1.5').waitFor();
    assert.deepEqual(wrong, []);
    await page.close();
  });

  await step(
    'what it was told, and what it left: pictures are seen, all else is saved',
    async () => {
      const { page, wrong } = await openPage(node, path);
      await page.getByRole('img', { name: 'dot.png' }).waitFor();
      await page.getByRole('img', { name: 'all/one.png' }).waitFor();
      await page.getByText('Command and environment').click();
      await page.getByText('sed ').first().waitFor();
      await page.getByRole('definition').getByText('1.5').waitFor();
      const [download] = await Promise.all([
        page.waitForEvent('download'),
        page.getByRole('link', { name: 'page.html' }).click(),
      ]);
      assert.equal(download.suggestedFilename(), 'page.html');
      assert.match(readFileSync(await download.path(), 'utf8'), /^<script>/);
      const [everything] = await Promise.all([
        page.waitForEvent('download'),
        page.getByRole('link', { name: 'Download all artifacts' }).click(),
      ]);
      assert.match(everything.suggestedFilename(), /^talk-.*\.zip$/);
      const archive = readFileSync(await everything.path());
      for (const name of ['talk/all/all/two.txt', 'talk/picture/dot.png', 'run.json'])
        assert.ok(archive.includes(name), name);
      await assertAccessible(page);
      assert.deepEqual(wrong, []);
      await page.close();
    },
  );

  await step('run again with another value: the others are filled in', async () => {
    const { page, wrong } = await openPage(node, path);
    await page.getByRole('link', { name: 'Edit and rerun' }).click();
    assert.equal(await page.getByLabel('times').inputValue(), '1.5');
    await page.getByLabel('times').fill('3.10');
    await page.getByLabel('colour').selectOption('blue');
    await assertAccessible(page);
    await page.getByRole('button', { name: 'Start' }).click();
    await page.waitForURL(/\/runs\//);
    const again = new URL(page.url()).pathname.split('/')[2]!;
    assert.notEqual(again, runId);
    const { tail } = await until('it has ended', async () => {
      const module = await node.get<ModuleJson>(`/api/v1/runs/${again}/modules/talk`);
      return module.phase === 'succeeded' ? module : undefined;
    });
    assert.match(tail, /\nblue 3\.10\n$/);
    assert.deepEqual(wrong, []);
    await page.close();
    // What it got stays as it was written.
    const { status, body } = await node.ask('POST', `/api/v1/runs/${again}:rerun`, {
      params: { colour: 'red' },
    });
    assert.equal(status, 202, JSON.stringify(body));
    const { runId: third } = body as AcceptedJson;
    await cluster.run(third, 'ended', ({ phase }) => phase === 'succeeded');
    const module = await node.get<ModuleJson>(`/api/v1/runs/${third}/modules/talk`);
    assert.match(module.tail, /\nred 3\.10\n$/);
  });

  await step('on a phone nothing scrolls sideways', async () => {
    const { page } = await openPage(node, path, 360);
    await page.getByText('red 1.5').waitFor();
    await page.getByText('Command and environment').click();
    await assertFits(page);
    await page.close();
  });

  await step(
    'its machine is lost while one watches: that stands between the attempts',
    async () => {
      const long = await submit(
        node,
        'modules: { work: { run: "for i in $(seq 600); do echo step $i; sleep 0.1; done" } }',
      );
      const { moduleList } = await cluster.run(
        long,
        'begun',
        ({ modules }) => modules.claimed === 1,
      );
      const worker = cluster.node(moduleList[0]!.node);
      const watcher = cluster.alive.find((one) => one !== worker)!;
      const { page } = await openPage(watcher, `/runs/${long}?module=work`);
      await page.getByText('step 5', { exact: true }).waitFor();
      worker.kill('SIGKILL');
      await page
        .getByText(`${worker.name} was lost, along with the rest of this log; restarted on `)
        .waitFor();
      await page.close();
      await watcher.ask('POST', `/api/v1/runs/${long}:cancel`);
    },
  );
});

async function submit(node: TestNode, pipeline: string): Promise<string> {
  const { status, body } = await node.ask('POST', '/api/v1/runs', { pipeline });
  assert.equal(status, 202, JSON.stringify(body));
  return (body as AcceptedJson).runId;
}
