/** Tests the module drawer and a run's Logs and Artifacts tabs in a real browser. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import type { AcceptedJson, ModuleJson } from '../../../src/http/views/runs.ts';
import { assertAccessible, assertFits, noBrowser, openPage } from '../support/browser.ts';
import { scenario } from '../support/scenario.ts';
import type { TestNode } from '../support/test-node.ts';
import { until } from '../support/until.ts';

const LINES = 300_000;

/** A picture of one dot. */
const dot =
  'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==';

/** A WebM video of one frame. */
const clip =
  'GkXfo59ChoEBQveBAULygQRC84EIQoKEd2VibUKHgQJChYECGFOAZwEAAAAAAAG/EU2bdLpNu4tTq4QVSalmU6yBoU27i1OrhBZUrmtTrIHGTbuMU6uEElTDZ1OsggEMTbuMU6uEHFO7a1OsggGp7AEAAAAAAABZAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAVSalmoCrXsYMPQkBNgIRMYXZmV0GETGF2ZkSJiEBZAAAAAAAAFlSua8GuAQAAAAAAADjXgQFzxYgAAAAAAAAAAZyBACK1nIN1bmSIgQCGhVZfVlA4g4EBI+ODhAX14QDgibCBELqBEJqBAhJUw2fRc3POY8CLY8WIAAAAAAAAAAFnyJhFo4dFTkNPREVSRIeLTGF2YyBsaWJ2cHhnyKJFo4hEVVJBVElPTkSHlDAwOjAwOjAwLjEwMDAwMDAwMAAAH0O2dcLngQCjvYEAAIDwAgCdASoQABAAAEcIhYWIhYSIAgICdaoD+AP6Ag1NGAD+/W7z/+OZNzDE/45t//FhPA4oyP/xUQAcU7trkbuPs4EAt4r3gQHxggFi8IED';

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
      echo '<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9" onload="alert(1)"><script>alert(1)</script></svg>' > all/plot.svg
      printf '# Notes\\n<img src=x onerror=alert(1)>\\n' > all/notes.md
      echo ${clip} | base64 -d > all/clip.webm
      echo answer=42 >> "$SKEIN_OUTPUT"
`;

const checks = `params: { version: { default: '3.13' } }
modules:
  check:
    services:
      db: { run: 'echo listening; touch up; sleep 600', ready: test -e up }
    steps:
      - name: Install
        working-directory: .
        run: echo "installed \${{ params.version }}"
      - name: Run tests
        run: printf '\\033[32m7 tests\\033(B\\033[m passed\\n\\033[31m<b>broken</b>\\n'; exit 1
      - { name: Publish, run: 'true' }
      - { name: Clean up, if: always(), run: echo cleaned }
`;

const training = `modules:
  train:
    steps:
      - { name: Load, run: sleep 1 }
      - name: Fit
        run: echo fitting; echo '0.25 epoch 1' >> "$SKEIN_PROGRESS"; sleep 600
`;

scenario(
  "the web UI shows a module's log, artifacts and progress",
  { size: 3, skip: noBrowser },
  async (cluster, step) => {
    const node = cluster.alive[0]!;
    const runId = await submit(node, talk);
    await cluster.run(runId, 'ended', ({ phase }) => phase === 'succeeded');
    const path = `/runs/${runId}?tab=parameters&module=talk`;

    await step('a long log opens at its end, and search covers the whole log', async () => {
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

    await step('artifacts are previewed, and HTML and SVG cannot run scripts', async () => {
      const { page, wrong } = await openPage(node, `/runs/${runId}?tab=artifacts`);
      // Every script in the artifacts opens a dialog.
      page.on('dialog', (dialog) => {
        wrong.push('a script ran');
        void dialog.dismiss();
      });
      await page.getByRole('link', { name: '7 files' }).waitFor();
      const preview = async (name: string) => {
        await page.getByTitle(name, { exact: true }).click();
        return page.getByRole('region', { name: `Preview of ${name}` });
      };
      const decoded = (property: string) =>
        until(`the preview has a ${property}`, async () =>
          (await page.evaluate(`document.querySelector('.artifact-content > *')?.${property} > 0`))
            ? true
            : undefined,
        );
      for (const name of ['dot.png', 'all/one.png', 'all/plot.svg']) {
        await (await preview(name)).getByRole('img', { name }).waitFor();
        await decoded('naturalWidth');
      }
      assert.match((await page.locator('.artifact-content img').getAttribute('src'))!, /^data:/);
      await preview('all/clip.webm');
      await decoded('videoWidth');
      await (await preview('all/two.txt')).getByText('two').waitFor();
      const notes = await preview('all/notes.md');
      await notes.getByRole('heading', { name: 'Notes' }).waitFor();
      await notes.getByText('<img src=x onerror=alert(1)>').waitFor();
      await assertAccessible(page);
      for (const name of ['all/plot.svg', 'page.html']) {
        await preview(name);
        const link = page.getByRole('link', { name: 'Download', exact: true });
        await page.getByRole('region', { name: `Preview of ${name}` }).waitFor();
        const headers = (
          await page.request.get(new URL((await link.getAttribute('href'))!, page.url()).href)
        ).headers();
        assert.equal(headers['content-type'], 'application/octet-stream');
        assert.equal(headers['x-content-type-options'], 'nosniff');
        assert.match(headers['content-disposition']!, /^attachment/);
        assert.match(headers['content-security-policy']!, /^sandbox;/);
      }
      await page.getByText('<script>alert(1)</script>').waitFor();
      const [download] = await Promise.all([
        page.waitForEvent('download'),
        page.getByRole('link', { name: 'Download', exact: true }).click(),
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
      assert.deepEqual(wrong, []);
      await page.close();
    });

    await step(
      'expands the failed step, and shows service logs and the original command',
      async () => {
        const failed = await submit(node, checks);
        await cluster.run(failed, 'ended', ({ phase }) => phase === 'failed');
        const { page, wrong } = await openPage(node, `/runs/${failed}?tab=logs`);
        const log = page.getByRole('region', { name: 'Logs of check' });
        await log.getByText('<b>broken</b>').waitFor();
        await page.getByRole('link', { name: 'Graph' }).press('Enter');
        await page.getByRole('main').getByRole('button', { name: /check/ }).first().press('Enter');
        await page.waitForURL(/module=check/);
        await page.reload();
        const drawer = page.getByRole('complementary', { name: 'Module' });
        await drawer.getByRole('button', { name: /Run tests/, expanded: true }).waitFor();
        await log.locator('.error', { hasText: '<b>broken</b>' }).waitFor();
        assert.match(
          (await log.locator('li', { hasText: '7 tests' }).textContent())!,
          /^\d\d:\d\d:\d\d7 tests passed\n$/,
        );
        assert.equal(await log.getByText(/installed|cleaned/).count(), 0);
        assert.ok(await drawer.getByRole('button', { name: /Publish/ }).isDisabled());
        await assertAccessible(page);
        await drawer.getByRole('button', { name: /Clean up/ }).click();
        await log.getByText('cleaned').waitFor();
        const search = drawer.getByRole('searchbox', { name: 'Search the log' });
        await search.fill('installed');
        await log.locator('.chosen', { hasText: 'installed 3.13' }).waitFor();
        await drawer.getByRole('button', { name: 'Service: db' }).click();
        await search.fill('listening');
        await drawer.locator('.chosen', { hasText: 'listening' }).waitFor();
        const size = page.viewportSize()!;
        await page.setViewportSize({ width: 390, height: 740 });
        assert.ok(
          (await search.boundingBox())!.width > 250,
          'the search box is too narrow on a phone',
        );
        await page.setViewportSize(size);
        await drawer.getByRole('link', { name: 'Command' }).click();
        await drawer.getByText('echo "installed ${{ params.version }}"').waitFor();
        await drawer.getByText('echo listening;').waitFor();
        assert.doesNotMatch((await drawer.textContent())!, /SKEIN_(?:EXPR|SERVICE)|skein_|cd --/);
        await drawer.getByRole('button', { name: 'Rerun from here' }).click();
        await page.waitForURL(({ pathname }) => !pathname.includes(failed));
        await log.getByText('<b>broken</b>').waitFor();
        await page.keyboard.press('Escape');
        await drawer.waitFor({ state: 'detached' });
        assert.deepEqual(wrong, []);
        await page.close();
      },
    );

    await step('a run can be rerun without the cache', async () => {
      const cached = await submit(node, 'modules: { a: { cache: true, run: echo cached } }');
      await cluster.final(cached, node);
      const { page, wrong } = await openPage(node, `/runs/${cached}`);
      await page.getByLabel('More actions').click();
      await page.getByRole('button', { name: 'Rerun without cache' }).click();
      await page.getByText('Rerun of').waitFor();
      const again = await cluster.final(new URL(page.url()).pathname.split('/')[2]!, node);
      assert.notEqual(again.runId, cached);
      assert.equal(again.moduleList[0]!.phase, 'succeeded');
      assert.deepEqual(wrong, []);
      await page.close();
    });

    await step('a running module shows its progress and its current step', async () => {
      const live = await submit(node, training);
      const { page, wrong } = await openPage(node, `/runs/${live}?module=train`);
      const drawer = page.getByRole('complementary', { name: 'Module' });
      await drawer.getByRole('button', { name: /^Running Fit/, expanded: true }).waitFor();
      await drawer.getByText('fitting', { exact: true }).waitFor();
      await drawer.getByRole('img', { name: 'Progress: 25%' }).waitFor();
      assert.deepEqual(wrong, []);
      await page.close();
      await node.ask('POST', `/api/v1/runs/${live}:cancel`);
    });

    await step('rerunning with a changed parameter prefills the others', async () => {
      const { page, wrong } = await openPage(node, `/new?from=${runId}`);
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

    await step('on a phone the drawer fills the screen', async () => {
      const { page } = await openPage(node, path, 360);
      const drawer = page.getByRole('complementary', { name: 'Module' });
      await drawer.getByText('red 1.5').waitFor();
      assert.deepEqual(await drawer.boundingBox(), { x: 0, y: 0, width: 360, height: 740 });
      await drawer.getByRole('link', { name: /^Outputs/ }).click();
      await drawer.getByRole('definition').getByText('42', { exact: true }).waitFor();
      await drawer.getByRole('link', { name: 'Command' }).click();
      await drawer.getByRole('definition').getByText('1.5', { exact: true }).waitFor();
      await assertFits(page);
      await page.close();
    });

    await step('shows a node loss between the attempts of a watched module', async () => {
      const long = await submit(
        node,
        'modules: { work: { run: "for i in $(seq 60000); do echo step $i; sleep 0.1; done" } }',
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
    });
  },
);

async function submit(node: TestNode, pipeline: string): Promise<string> {
  const { status, body } = await node.ask('POST', '/api/v1/runs', { pipeline });
  assert.equal(status, 202, JSON.stringify(body));
  return (body as AcceptedJson).runId;
}
