/** An action of the web UI touches exactly the runs that the screen has named. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { BATCH_JOBS_MAX } from '../../../src/api/job-batches.ts';
import type { RunListJson } from '../../../src/http/views/run-lists.ts';
import { assertAccessible, assertFits, noBrowser, openPage } from '../support/browser.ts';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';
import { PATIENCE_MS, until } from '../support/until.ts';

const jobsOf = (directory: string): string => `
import { appendFileSync, existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { defineTasks } from 'skein/tasks';
const task = defineTasks(import.meta.filename, { on: { schedule: [{ cron: '0 3 1 1 *' }] } });
const directory = ${JSON.stringify(directory)};
export const hold = task('hold', {
  fn: async () => {
    while (!existsSync(directory + '/released')) await sleep(50);
  },
});
export const busy = task('busy', {
  fn: async ({ id }: { id: number }) => {
    appendFileSync(directory + '/ledger', 'start ' + id + '\\n');
    await sleep(40);
    appendFileSync(directory + '/ledger', 'end ' + id + '\\n');
  },
});
export const bill = task('bill', {
  fn: ({ customer }: { customer: number }) => {
    if (customer > 0 && !existsSync(directory + '/fixed')) throw new Error('card declined');
  },
});
export const mail = task('mail', { fn: () => {} });
export const remind = task('remind', { fn: () => {} });
export const digest = task('digest', { fn: () => {} });
export default digest;
`;

async function confirm(page: Page, label: string): Promise<void> {
  await page.getByRole('button', { name: `${label}…` }).click();
  await page
    .getByRole('dialog')
    .getByRole('button', { name: label.replace('selected ', '') })
    .click();
}

/** Follows a link of the sidebar, and measures in the page, without the cost of the test's locators. */
function timeToShow(page: Page, path: string, text: string): Promise<number> {
  return page.evaluate(`new Promise((resolve) => {
    const began = performance.now();
    const check = () => document.body.textContent.includes('${text}') && resolve(performance.now() - began);
    new MutationObserver(check).observe(document.body, { childList: true, subtree: true });
    setTimeout(resolve, ${PATIENCE_MS}, Infinity);
    document.querySelector('.sidebar a[href="${path}"]').click();
  })`);
}

const OPEN_MS_MAX = 1000;

const options = { size: 1, slots: 2, skip: noBrowser, timeoutMs: 600_000 };

scenario('an operator acts on many jobs in the web UI', options, async (cluster, step, t) => {
  const node = await cluster.leader();
  const directory = cluster.newDirectory();
  const file = join(directory, 'jobs.ts');
  writeFileSync(file, jobsOf(directory));
  const added = await runCli(cluster, [
    'trigger',
    'add',
    file,
    '--all',
    '--data-dir',
    node.dataDir,
  ]);
  assert.equal(added.code, 0, added.stderr);
  const { page, wrong } = await openPage(node, '/');
  const { origin } = new URL(page.url());
  const open = (path: string): Promise<unknown> => page.goto(`${origin}${path}`);
  const button = (name: string | RegExp) => page.getByRole('button', { name, exact: true });

  let keys = 0;
  const send = async (task: string, inputs: readonly unknown[], options = {}): Promise<void> => {
    for (let at = 0; at < inputs.length; at += BATCH_JOBS_MAX) {
      const jobs = inputs.slice(at, at + BATCH_JOBS_MAX).map((input) => ({
        requestKey: `key-${++keys}`,
        params: { input: JSON.stringify(input) },
        ...options,
      }));
      const { status, body } = await node.ask(
        'POST',
        `/api/v1/triggers/${task}:batch`,
        { jobs },
        {},
        PATIENCE_MS,
      );
      assert.equal(status, 202, JSON.stringify(body));
    }
  };
  const numbered = (count: number): object[] => Array.from({ length: count }, (_, id) => ({ id }));
  const listOf = (task: string, more = ''): Promise<RunListJson> =>
    node.get<RunListJson>(`/api/v1/runs?name=${task}${more}`);
  const awaitStates = (
    task: string,
    expected: RunListJson['states'],
    ms?: number,
  ): Promise<unknown> =>
    until(
      `${task} has ${JSON.stringify(expected)}`,
      async () => {
        const { states = {} } = await listOf(task, '&limit=1');
        return Object.entries(expected!).every(
          ([state, count]) => (Reflect.get(states, state) ?? 0) === count,
        );
      },
      ms,
    );

  await step(
    'delayed jobs have their own state, and cancelling them spares executing ones',
    async () => {
      await send('hold', numbered(25), { delay: '1d' });
      await send('hold', numbered(2));
      await awaitStates('hold', { delayed: 25, executing: 2 });
      await open('/runs?name=hold');
      await button('Executing 2').waitFor();
      assert.equal(await button(/^Running/).count(), 0);
      await button('Delayed 25').click();
      await button('Cancel 25 runs…').waitFor();
      assert.equal(await page.locator('tbody .spin').count(), 0);
      assert.doesNotMatch(await page.locator('tbody').innerText(), /\dT\d/);
      await assertAccessible(page);
      await confirm(page, 'Cancel 25 runs');
      await awaitStates('hold', { cancelled: 25, executing: 2 });
    },
  );

  await step('a rerun keeps due times, and leaves replaced jobs alone', async () => {
    for (let count = 0; count < 3; count++)
      await send('hold', [count], { delay: '2h', debounce: 'ada' });
    await button('Replaced 2').waitFor();
    await button('Cancelled 25').click();
    await confirm(page, 'Rerun 25 runs');
    await page.getByText('Reran 25 runs.').waitFor();
    await awaitStates('hold', { delayed: 26, replaced: 2, executing: 2, ready: 0 });
    const { runs } = await listOf('hold', '&state=delayed&limit=25');
    assert.ok(runs.every(({ dueAt }) => Date.parse(dueAt!) - Date.now() > 23 * 3_600_000));
  });

  await step('the count belongs to the filter, and a newer job is spared', async () => {
    await send('mail', numbered(30));
    await open('/runs?name=mail&phase=ready&find=id%3D7');
    await button('Cancel 1 run…').waitFor();
    // The list of the cleared search does not arrive, and the click comes before the next redraw.
    await page.route(/runs\?.*limit=50/, () => undefined);
    await page.evaluate(`(() => {
      const search = document.querySelector('input[type=search]');
      search.value = '';
      search.dispatchEvent(new Event('input'));
      document.querySelector('.page-head .danger').click();
    })()`);
    const question = await page.getByRole('dialog').getByRole('heading').innerText();
    const count = Number(/^Cancel (\d+) runs?\?$/.exec(question)![1]);
    await page.unrouteAll({ behavior: 'ignoreErrors' });
    await send('mail', [{ id: 7 }]);
    await page
      .getByRole('dialog')
      .getByRole('button', { name: /^Cancel/ })
      .click();
    await page.getByText(new RegExp(`^Cancelled ${count} runs?\\.$`)).waitFor();
    await awaitStates('mail', { cancelled: count, ready: 31 - count });
  });

  await step('rows can be selected', async () => {
    await open('/runs?name=hold&phase=delayed');
    for (const row of [0, 2])
      await page
        .getByRole('checkbox', { name: /^Select run/ })
        .nth(row)
        .check();
    await confirm(page, 'Cancel 2 selected runs');
    await awaitStates('hold', { delayed: 24, executing: 2 });
    await page.setViewportSize({ width: 390, height: 740 });
    await assertFits(page);
    await page.setViewportSize({ width: 1200, height: 740 });
    writeFileSync(join(directory, 'released'), '');
    await awaitStates('hold', { succeeded: 2 });
    await awaitStates('mail', { ready: 0, executing: 0 });
  });

  await step('cancelling the waiting jobs of a busy task stops none that has started', async () => {
    const ledger = join(directory, 'ledger');
    await open('/runs?name=busy&phase=ready');
    await send('busy', numbered(600));
    await until(
      'some jobs have run',
      async () => ((await listOf('busy')).states?.succeeded ?? 0) > 20,
    );
    await button(/^Cancel \d+ runs…$/).click();
    const dialog = page.getByRole('dialog');
    await dialog.waitFor();
    const { length } = readFileSync(ledger);
    await until('more jobs have started', () => readFileSync(ledger).length > length + 50);
    await dialog.getByRole('button', { name: /^Cancel/ }).click();
    await page.getByText(/^Cancelled \d+ runs, and left \d+ that had started/).waitFor();
    assert.equal((await listOf('busy')).states!.ready ?? 0, 0);
    await awaitStates('busy', { executing: 0 });
    const lines = readFileSync(ledger, 'utf8').trim().split('\n');
    const idsOf = (word: string): string[] =>
      lines.flatMap((line) => (line.startsWith(word) ? line.slice(word.length) : [])).toSorted();
    assert.deepEqual(idsOf('end '), idsOf('start '));
    const { succeeded, cancelled } = (await listOf('busy')).states!;
    assert.deepEqual([succeeded, cancelled], [idsOf('start ').length, 600 - succeeded!]);
  });

  await step('a search finds whole values, inputs and errors', async () => {
    await send(
      'bill',
      [1, 1, 2, 10, 12, 100].map((customer) => ({ customer, user: `w${customer}x` })),
    );
    await awaitStates('bill', { failed: 6 });
    await open('/runs?name=bill&phase=failed');
    for (const [text, label] of [
      ['customer=1', 'Rerun 2 runs…'],
      ['w12x', 'Rerun 1 run…'],
      ['card declined', 'Rerun 6 runs…'],
      ['user=w1x', 'Rerun 2 runs…'],
    ] as const) {
      await page.getByRole('searchbox').fill(text);
      await button(label).waitFor();
    }
  });

  await step('the count of failed jobs leads to those that are not repaired', async () => {
    writeFileSync(join(directory, 'fixed'), '');
    await confirm(page, 'Rerun 2 runs');
    await awaitStates('bill', { repaired: 2, failed: 4 });
    await open('/queue');
    await page.getByRole('row', { name: /^bill/ }).getByRole('link', { name: '4' }).click();
    await confirm(page, 'Rerun 4 runs');
    await button('Repaired 6').waitFor();
    assert.equal(await button(/^Rerun \d+ run/).count(), 0);
  });

  await step(
    'the switch of a task says what it pauses, and each pause shows on every page',
    async () => {
      await open('/triggers?tab=other');
      await page.getByRole('switch', { name: 'the jobs of mail enabled' }).click();
      await page.getByRole('row', { name: /mail/ }).getByText('Jobs paused').waitFor();
      await send('mail', numbered(3));
      await open('/triggers?tab=schedules');
      await page.getByRole('switch', { name: 'the schedule of digest enabled' }).click();
      await page
        .getByText('Paused the schedule of digest. Jobs that you send still run.')
        .waitFor();
      for (const path of ['/', '/runs', '/queue']) {
        await open(path);
        await page.getByText('New jobs are accepted, but none starts.').waitFor();
        await page.getByText('Jobs that you send are not held.').waitFor();
      }
      await open('/runs?name=mail');
      await button('Ready 3').waitFor();
      await page.getByRole('cell', { name: 'Ready', exact: true }).nth(2).waitFor();
      await button('Resume jobs').click();
      await awaitStates('mail', { ready: 0 });

      await node.ask('POST', '/api/v1/queue/tasks/digest:pause', {});
      await open('/');
      await page.getByText('It creates no jobs. Paused').waitFor();
      await node.ask('POST', '/api/v1/queue/tasks/digest:resume', {});
    },
  );

  await step('Run now asks for the input of a job', async () => {
    await open('/triggers?tab=other');
    await button('Run now: bill').click();
    assert.doesNotMatch(await page.locator('table.triggers').innerText(), /undefined/);
    await page.getByLabel('Input').fill('{customer: 0}');
    await button('Start').click();
    await page.getByText('The input is not valid JSON').waitFor();
    await page.getByLabel('Input').fill('{"customer": 0}');
    await button('Start').click();
    await page.locator('.run-head .badge', { hasText: 'Succeeded' }).waitFor();
    assert.equal((await listOf('bill', '&find=customer%3D0')).count, 1);
  });

  await step(
    '100,000 delayed jobs are counted as such, open quickly, and are cancelled despite a reload',
    async () => {
      await page.goto('about:blank');
      await Promise.all([0, 1].map(() => send('remind', numbered(50_000), { delay: '1d' })));
      await awaitStates('remind', { delayed: 100_000 });
      const times: number[] = [];
      for (const [path, text] of [
        ['/runs', 'Delayed 100,024'],
        ['/queue', 'Pending0 waiting for other modulesDelayed100,024 jobs'],
      ] as const) {
        // The best attempt counts, because other tests share the machine.
        let bestMs = Infinity;
        for (let attempt = 0; attempt < 8 && bestMs >= OPEN_MS_MAX; attempt++) {
          await open('/settings');
          await page.getByText('No tokens yet').waitFor();
          bestMs = Math.min(bestMs, await timeToShow(page, path, text));
        }
        t.diagnostic(`${path} opened in ${Math.round(bestMs)} ms`);
        times.push(bestMs);
      }
      await open('/runs?name=remind&phase=delayed');
      await confirm(page, 'Cancel 100,000 runs');
      let left = 100_000;
      await until('the cancel has begun', async () => {
        left = (await listOf('remind', '&limit=1')).states?.delayed ?? 0;
        return left < 100_000;
      });
      await page.reload();
      assert.ok(left > 0, 'the cancel had ended before the reload');
      await awaitStates('remind', { delayed: 0 }, 180_000);
      await awaitStates('hold', { delayed: 24 });
      assert.ok(Math.max(...times) < OPEN_MS_MAX, `the pages opened in ${times.join(' and ')} ms`);
    },
  );
  assert.deepEqual(wrong, []);
});
