/** Tests the names of pipelines and triggers in place of run IDs, and days in place of times. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { endOfPeriod, pointInTime } from '../../../../src/cli/options.ts';
import type { Cid } from '../../../../src/core/lib/ids.ts';
import { startNode } from '../../../docs/support/cluster-of-one.ts';
import { until } from '../../../e2e/support/until.ts';
import { fakeSpec } from '../../../support/fake-node.ts';
import { TestBed } from '../../harness.ts';

// The clocks went forward there on 29 March 2026, so "yesterday" has 23 hours.
process.env['TZ'] = 'Europe/Berlin';
const NOW = Date.parse('2026-03-30T00:30+02:00');

async function cluster(t: TestContext) {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  const submit = async (name: string, time = '2026-03-30T00:29') => {
    api.now = Date.parse(time);
    return (await api.submit(fakeSpec({ report: [] }, name))).runId;
  };
  const skein = (command: string) => bed.run(command.split(' '), { now: () => NOW });
  const refused = async (command: string, message: RegExp): Promise<void> => {
    const { code, stderr } = await skein(command);
    assert.match(stderr, message, command);
    assert.equal(code, 2);
  };
  return { api, submit, skein, refused };
}

test('`yesterday` and `today` are calendar days in the local time zone', () => {
  assert.equal(pointInTime('yesterday')(NOW), Date.parse('2026-03-29T00:00+01:00'));
  assert.equal(endOfPeriod('yesterday')(NOW), Date.parse('2026-03-29T23:59:59.999+02:00'));
  assert.equal(pointInTime('Today')(NOW), Date.parse('2026-03-30T00:00+02:00'));
});

test('a name stands for the newest run of a pipeline or trigger, or of one day', async (t) => {
  const { api, submit, skein, refused } = await cluster(t);
  const older = await submit('nightly', '2026-03-28T23:59');
  await submit('nightly', '2026-03-29T00:00');
  const yesterday = await submit('nightly', '2026-03-29T23:59');
  const today = await submit('nightly', '2026-03-30T00:00');
  const other = await submit('nightly/a@b');
  await submit('7f01');
  Object.assign(await api.run(older), { trigger: { name: 'cron', kind: 'manual', time: 1 } });
  for (const [name, runId] of Object.entries({
    nightly: today,
    'nightly@today': today,
    'nightly@yesterday': yesterday,
    'nightly@2026-03-28': older,
    'nightly/a@b': other,
    'nightly/a@b@today': other,
    cron: older,
  })) {
    const { stdout, stderr } = await skein(`runs view ${name} -o name`);
    assert.equal(stdout, `${runId}\n`, name);
    assert.ok(stderr.startsWith(`Using run ${runId.slice(0, 4)} `), stderr);
  }
  assert.equal((await skein('runs view 7f01 -o name')).stdout, `${older}\n`);
  await refused('logs night', /No run has the id "night"/);
  await refused('logs nightly@2026-03-01', /no retained run .* on that day.*\n {2}7f04 /);
  await refused('logs nightly@2026-02-30', /the day must be/);
  await refused('logs nightly --since yesterday', /skein logs nightly@yesterday/);
});

test('a late or backfilled run belongs to the day for which it was scheduled', async (t) => {
  const { api, submit, skein } = await cluster(t);
  const today = await submit('nightly', '2026-03-30T00:00');
  const late = await submit('nightly');
  const time = Date.parse('2026-03-29T04:00');
  Object.assign(await api.run(late), { trigger: { name: 'nightly', kind: 'schedule', time } });
  assert.equal((await skein('runs view nightly@yesterday -o name')).stdout, `${late}\n`);
  assert.equal((await skein('runs view nightly@today -o name')).stdout, `${today}\n`);
});

test('the last successful run is named if the newest one has failed', async (t) => {
  const { api, submit, skein } = await cluster(t);
  api.finish(await submit('nightly', '2026-03-29T04:00'), 'succeeded');
  assert.doesNotMatch((await skein('runs download nightly')).stderr, /last successful/);
  api.finish(await submit('nightly'), 'failed');
  assert.match((await skein('runs download nightly')).stderr, /last successful run.* with 7f01 /);
});

test('a command that changes something does not choose between the runs of a name', async (t) => {
  const { api, submit, refused } = await cluster(t);
  api.finish(await submit('nightly'), 'failed');
  await submit('nightly');
  for (const verb of ['rm', 'rerun'])
    await refused(`runs ${verb} nightly`, /has 2 runs:\n {2}7f02 .*\n {2}7f01 /);
  await submit('nightly');
  for (const command of ['cancel', 'runs cancel', 'runs pause'])
    await refused(`${command} nightly`, /has 2 unfinished runs/);
});

test('cancelling a name twice does not reach the next run', async (t) => {
  const { api, submit, skein, refused } = await cluster(t);
  api.finish(await submit('nightly'), 'succeeded');
  await submit('nightly');
  await refused('cancel nightly --request-key once', /request key/);
  assert.equal((await skein('cancel nightly')).stdout, 'run 7f02 nightly is cancelled\n');
  await refused('cancel nightly', /has no unfinished run/);
  const next = await submit('nightly');
  await refused('cancel nightly', /just cancelled/);
  assert.equal((await api.run(next)).phase, 'queued');
});

test("a name that begins another run's ID reads that run, but never changes it", async (t) => {
  const { submit, skein, refused } = await cluster(t);
  for (let count = 0; count < 15; count++) await submit('7f1');
  const unrelated = await submit('other');
  const { stdout, stderr } = await skein('runs view 7f1 -o name');
  assert.equal(stdout, `${unrelated}\n`);
  assert.match(stderr, /The newest run named 7f1 is 7f0f/);
  await refused('cancel 7f1', /both a name and the start of a run ID/);
});

test('`runs view` lists artifacts with the command that downloads them', async (t) => {
  const { api, submit, skein } = await cluster(t);
  const runId = await submit('nightly');
  assert.doesNotMatch((await skein('runs view nightly')).stdout, /Artifacts/);
  const text = { kind: 'file', cid: 'cid' as Cid, name: 'report.txt', size: 12, count: 1 } as const;
  api.module(runId, 'report', 'succeeded', { files: { text } });
  api.finish(runId, 'succeeded');
  assert.match(
    (await skein('runs view nightly')).stdout,
    /report, output text: report\.txt \(12 .*\n.*skein runs download 7f01 --final\n/,
  );
});

test('`--status` accepts both succeeded and completed', async (t) => {
  const { api, submit, skein } = await cluster(t);
  const runId = await submit('nightly');
  api.finish(runId, 'succeeded');
  await submit('nightly');
  for (const status of ['succeeded', 'completed'])
    assert.equal((await skein(`ps --status ${status} -o name`)).stdout, `${runId}\n`);
});

const SWEEP = `
name: sweep
on: { schedule: [{ cron: "0 3 29 2 *" }] }
modules:
  gate: { wait: approval }
  train:
    needs: [gate]
    strategy: { matrix: { lr: [1], batch: [8] } }
    run: echo "rate \${{ matrix.lr }}" | tee model.txt
    outputs: { model: model.txt }
`;

test('commands accept the names of runs and items that a real node shows [full]', async (t) => {
  const bed = new TestBed(t);
  const { httpPort, authorization } = await startNode(t, bed.env);
  const skein = async (command: string, expected = 0): Promise<string> => {
    const words = command.split(' ').map((word) => (word === 'ITEM' ? 'train (1, 8)' : word));
    const { code, stdout, stderr } = await bed.run(words, { now: Date.now });
    assert.equal(code, expected, `${command}: ${stdout}${stderr}`);
    return stderr + stdout;
  };
  writeFileSync(join(bed.home, 'sweep.yaml'), SWEEP);
  await skein('trigger add sweep.yaml --name nightly');
  await skein('trigger run nightly --detach');
  await until('the approval', async () => /runs approve/.test(await skein('runs view nightly')));
  for (const command of [
    'runs pause nightly',
    'runs resume nightly',
    'runs approve nightly gate',
    'runs watch nightly',
    'runs wait nightly',
    'runs view nightly',
    'runs summary nightly ITEM',
    'runs keep nightly',
    'runs release nightly',
    'runs download nightly --final --module ITEM --out saved',
    'module list sweep',
    'module explain sweep ITEM',
    'logs nightly ITEM --grep rate',
    'run sweep.yaml --resume nightly --dry-run',
  ])
    assert.match(await skein(command), /^Using run \w+ \(sweep, /m, command);
  assert.equal(readFileSync(join(bed.home, 'saved', 'model.txt'), 'utf8'), 'rate 1\n');
  assert.match(await skein('runs results nightly ITEM'), /^train \(1, 8\) +1 +8 /m);
  const written = async (module: string, query = ''): Promise<string> => {
    const run = `http://127.0.0.1:${httpPort}/api/v1/runs/latest`;
    const spec = await fetch(`${run}/modules/${module}/spec${query}`, {
      headers: { authorization },
    });
    return ((await spec.json()) as { written: string }).written;
  };
  assert.match(await written('train', '?display=true'), /rate \$\{\{ matrix\.lr \}\}/);
  assert.match(await written('train'), /rate \$\{\{ item\.lr \}\}/);
  assert.equal(await written('train', '?unknown=1'), undefined);
  await skein('runs rerun sweep --module ITEM --detach');
  for (const command of ['rerun sweep', 'keep sweep', 'reject sweep gate', 'signal sweep go'])
    assert.match(await skein(`runs ${command}`, 2), /sweep has 2 runs/);
  await skein('exec -- echo hello');
  assert.equal(await written('command', '?display=true'), 'echo hello');
  assert.notEqual(await written('command'), 'echo hello');
});
