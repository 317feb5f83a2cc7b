/** Metrics are accurate, are counted once per cluster, and have bounded label cardinality. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { ReadyTimes } from '../../../src/io/metrics/ready-times.ts';
import { fakeSpec } from '../../support/fake-node.ts';
import { testServer, type TestServer } from '../../http/support.ts';

test('measures wait time from submission for a module without dependencies', () => {
  const times = new ReadyTimes();
  times.submitted('run', 5);
  times.ready('run', 'second', 9);
  assert.deepEqual(
    [times.left('run', 'first'), times.left('run', 'second'), times.left('other', 'first')],
    [5, 9, undefined],
  );
  for (let i = 0; i <= 10_000; i++) times.ready('run', `m${i}`, 10);
  assert.deepEqual([times.left('run', 'm0'), times.left('run', 'm10000')], [10, undefined]);
  times.ended('run');
  times.submitted('next', 20);
  assert.equal(times.left('next', 'first'), 20);
});

async function scrape({ request }: TestServer): Promise<string[]> {
  const answer = await request({ url: '/metrics' });
  assert.equal(answer.statusCode, 200);
  assert.match(String(answer.headers['content-type']), /^text\/plain/);
  return answer.payload.split('\n');
}

test('a node exports cluster, run and node metrics', async () => {
  const server = testServer();
  const { api, app } = server;
  api.now = Date.now();
  const first = await scrape(server);
  for (const line of [
    'skein_leader 1',
    'skein_voters_alive 3',
    'skein_runs_total{result="failure"} 0',
    'skein_module_run_seconds_count{result="failure"} 0',
    'skein_module_wait_seconds_count 0',
    'cicd_worker_count{cicd_worker_state="busy"} 1',
    'skein_build_info{version="0.8.0"} 1',
  ])
    assert.ok(first.includes(line), line);
  assert.ok(first.some((line) => line.startsWith('nodejs_eventloop_lag_seconds ')));
  const { runId } = await api.submit(fakeSpec({ a: [] }, 'a "film"'));
  api.now += 4000;
  api.finish(runId, 'failed');
  await api.submit(fakeSpec({ a: [] }, 'waits'));
  const lines = await scrape(server);
  const film = String.raw`cicd_pipeline_name="a \"film\""`;
  for (const line of [
    `cicd_pipeline_run_errors_total{${film},error_type="module_failed"} 1`,
    'skein_runs_total{result="failure"} 1',
    'cicd_pipeline_run_errors_total{cicd_pipeline_name="waits",error_type="module_failed"} 0',
    `cicd_pipeline_run_duration_seconds_sum{${film},cicd_pipeline_result="failure"} 4`,
    'cicd_pipeline_run_active{cicd_pipeline_name="waits",cicd_pipeline_run_state="pending"} 1',
  ])
    assert.ok(
      lines.includes(line),
      `${line}\n${lines.filter((one) => one.startsWith('cicd')).join('\n')}`,
    );
  await app.close();
  assert.equal(api.watcherCount, 0);
});

test('only the leader reports run counts, for a limited number of pipeline names', async () => {
  const server = testServer();
  const { api, app } = server;
  api.now = Date.now();
  await scrape(server);
  for (let i = 0; i < 200; i++) await api.submit(fakeSpec({ a: [] }, `made-up-${i}`));
  const active = (await scrape(server)).filter((line) =>
    line.startsWith('cicd_pipeline_run_active{'),
  );
  assert.equal(active.length, 65);
  assert.ok(active.some((line) => /name="other".* 136$/.test(line)));
  await app.close();
  const other = testServer();
  other.api.cluster = { ...other.api.cluster, leaderId: other.api.members[1]!.nodeId };
  other.api.now = Date.now();
  await scrape(other);
  other.api.finish((await other.api.submit(fakeSpec())).runId, 'failed');
  const counted = (await scrape(other)).filter((line) =>
    line.startsWith('cicd_pipeline_run_errors_total{'),
  );
  assert.deepEqual(
    counted.map((line) => line.split(' ').at(-1)),
    ['0'],
  );
  await other.app.close();
});
