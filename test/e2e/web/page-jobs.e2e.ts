/** Counts, pauses, repairs and cancels jobs, on the command line and in the web UI. */
import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TaskCountsJson } from '../../../src/http/views/queue.ts';
import type { RunListJson } from '../../../src/http/views/run-lists.ts';
import { connect } from '../../../src/tasks/index.ts';
import { assertAccessible, assertFits, noBrowser, openPage } from '../support/browser.ts';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';
import { until } from '../support/until.ts';

const jobsOf = (gate: string): string => `
import { existsSync } from 'node:fs';
import { defineTasks } from 'skein/tasks';
const task = defineTasks(import.meta.filename);
export const mail = task('mail', {
  fn: () => {
    if (!existsSync(${JSON.stringify(gate)})) throw new Error('the database is down');
  },
});
export const remind = task('remind', { fn: () => {} });
`;

scenario('an operator sees, pauses and repairs jobs', { size: 1 }, async (cluster, step) => {
  const node = await cluster.leader();
  const directory = cluster.newDirectory();
  const [file, gate] = [join(directory, 'jobs.ts'), join(directory, 'gate')];
  const cli = async (words: readonly string[], expected = 0): Promise<string> => {
    const { code, stdout, stderr } = await runCli(cluster, [...words, '--data-dir', node.dataDir]);
    assert.equal(code, expected, stdout + stderr);
    return stdout + stderr;
  };
  const start = (task: string, body = {}): Promise<unknown> =>
    node.ask('POST', `/api/v1/triggers/${task}:run`, body);
  const listed = async (query: string): Promise<string[]> =>
    (await node.get<RunListJson>(`/api/v1/runs?${query}`)).runs.map(({ runId }) => runId);
  /** @param expected The jobs that are executing, ready, delayed and failed. */
  const awaitCounts = (task: string, expected: string): Promise<unknown> =>
    until(`${task} has ${expected}`, async () => {
      const { tasks } = await node.get<{ tasks: TaskCountsJson[] }>('/api/v1/queue/tasks');
      const { executing, ready, delayed, failed } = tasks.find(({ name }) => name === task)!;
      return [executing, ready, delayed, failed].join(' ') === expected;
    });
  const repair = async (expected = 0, ...more: string[]): Promise<string> =>
    cli(
      [
        'runs',
        'rerun',
        '--failed',
        '--skip-repaired',
        '--detach',
        ...more,
        ...(await listed('phase=failed')),
      ],
      expected,
    );

  writeFileSync(file, jobsOf(gate));
  await cli(['trigger', 'add', file, '--all']);
  for (let count = 0; count < 3; count++) await start('mail');
  await awaitCounts('mail', '0 0 0 3');

  await step('a job whose rerun has failed too is rerun once', async () => {
    assert.match(await repair(), /^Submitted 3 reruns\.$/m);
    await awaitCounts('mail', '0 0 0 3');
    const output = await repair(2, 'zzzzzz');
    assert.match(output, /^error: .*zzzzzz[^]*^Submitted 3 reruns, and skipped 3 runs\.$/m);
    await awaitCounts('mail', '0 0 0 3');
    assert.match(await cli(['runs', 'rerun', 'abcd', 'efgh'], 2), /Add --detach/);
  });

  await step('status counts jobs, and names a paused task', async () => {
    assert.match(await cli(['trigger', 'pause', 'remind']), /skein queue pause remind$/m);
    assert.match(await cli(['queue', 'pause', 'remnid'], 2), /no task named "remnid"/);
    for (const delay of ['3h', '1h', '2h', '4h']) await start('remind', { delay });
    assert.match(await cli(['status']), /remind and 3 more runs: delayed until \S+ or later$/m);
    await cli(['queue', 'pause', 'remind', '--reason', 'migration']);
    await start('remind');
    const status = await cli(['status']);
    assert.match(status, /remind \(paused\) +0 +1 +4 +0\n +mail +0 +0 +0 +3$/m);
    assert.match(status, /^Task: +remind is paused .*migration/m);
  });

  await step('runs cancel continues after a run that has finished', async () => {
    const [finished] = await listed('phase=failed');
    const [delayed] = await listed('phase=running');
    const output = await cli(['runs', 'cancel', finished!, delayed!, delayed!], 6);
    assert.equal(output.match(/is cancelled$/gm)?.length, 1, output);
    await awaitCounts('remind', '0 1 3 0');
  });

  if (noBrowser !== undefined) return;
  await step('the web UI resumes a task, and reruns and cancels a filtered list', async () => {
    const { page, wrong } = await openPage(node, '/queue');
    const row = page.getByRole('table', { name: 'Jobs by task' }).getByRole('row');
    await row.filter({ hasText: 'migration' }).waitFor();
    await assertAccessible(page);
    await row.getByRole('button', { name: 'Resume' }).click();
    await awaitCounts('remind', '0 0 3 0');

    writeFileSync(gate, '');
    await row.filter({ hasText: 'mail' }).getByRole('link', { name: '3' }).click();
    await page.getByRole('button', { name: 'Rerun 3 runs…' }).click();
    await page.getByRole('dialog').getByRole('button', { name: 'Rerun 3 runs' }).click();
    await page.getByText('Reran 3 runs.').waitFor();
    await awaitCounts('mail', '0 0 0 0');
    assert.equal((await listed('name=mail&phase=succeeded')).length, 3);
    await page.getByRole('button', { name: 'Repaired 9' }).waitFor();

    const { origin } = new URL(page.url());
    await page.goto(`${origin}/runs?phase=delayed`);
    await page.getByRole('button', { name: 'Cancel 3 runs…' }).click();
    await page.getByRole('dialog').getByRole('button', { name: 'Cancel 3 runs' }).click();
    await awaitCounts('remind', '0 0 0 0');

    await page.setViewportSize({ width: 390, height: 740 });
    for (const [path, text] of [
      ['pipelines', 'Jobs by task'],
      ['runs?phase=cancelled', 'Rerun 4 runs…'],
    ] as const) {
      await page.goto(`${origin}/${path}`);
      await page.getByText(text).waitFor();
      await assertFits(page);
    }
    assert.deepEqual(wrong, []);
  });

  await step('a failed job shows its large input, and no stack frames of Skein', async () => {
    rmSync(gate);
    const input = 'x'.repeat(50_000);
    const { id } = await connect({ dataDir: node.dataDir }).trigger('mail', input);
    await awaitCounts('mail', '0 0 0 1');
    const view = await cli(['runs', 'view', id]);
    assert.match(view, /at fn \(jobs\.ts:/);
    assert.doesNotMatch(view, /skein:tasks/);
    const { page } = await openPage(node, `/runs/${id}?tab=parameters`);
    const [download] = await Promise.all([
      page.waitForEvent('download'),
      page.getByRole('link', { name: 'Download input' }).click(),
    ]);
    assert.equal(readFileSync(await download.path(), 'utf8'), JSON.stringify(input));
  });

  await step('the overview shows finished runs and failures behind a backlog', async () => {
    await Promise.all(Array.from({ length: 310 }, () => start('remind', { delay: '1d' })));
    await awaitCounts('remind', '0 0 310 0');
    const { page } = await openPage(node, '/');
    await page.getByRole('list', { name: 'Recently finished' }).waitFor();
    const problems = page.getByRole('list', { name: 'Needs attention' });
    await problems.getByText('the database is down').waitFor();
  });
});
