/** Tests the HTTP operations on the jobs of a task. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { steadyCluster } from '../../sim/scenarios/steady.ts';
import { jobSpec } from '../../sim/workload/job-spec.ts';
import { createNodeApi } from '../../src/runtime/node-api.ts';
import { within } from '../runtime/within.ts';
import { testServer } from './support.ts';

function stage() {
  const cluster = steadyCluster({ seed: 'task-queues', nodes: 1 });
  const api = createNodeApi(cluster.nodes[0]!.runtime!);
  const { request } = testServer({ api });
  const send = async (method: 'GET' | 'POST', path: string, payload?: object): Promise<string> => {
    const pending = request({ method, url: `/api/v1/${path}`, ...(payload && { payload }) });
    while ((await Promise.race([pending, setImmediate()])) === undefined) cluster.run(20);
    const { statusCode, body } = await pending;
    return `${statusCode} ${body}`;
  };
  return { cluster, api, send };
}

test('jobs are counted, paused, and repaired only once', async () => {
  const { cluster, api, send } = stage();
  const { runId } = await within(cluster, api.submit(jobSpec({ delay: '1d' })));
  assert.match(await send('GET', 'queue/tasks'), /^200 .*"name":"job".*"delayed":1/);
  assert.match(await send('POST', 'queue/tasks/job:pause'), /^200 .*"changed":true/);
  await within(cluster, api.cancel(runId));
  const rerun = (body: object): Promise<string> => send('POST', `runs/${runId}:rerun`, body);
  const [, repair] = /^202 .*"runId":"([^"]+)"/.exec(await rerun({ skipRepaired: true }))!;
  const repeated = (outcome: string): RegExp =>
    RegExp(`^202 {"runId":"${repair}".*"duplicate":true.*"repaired":".* which ${outcome}"`);
  assert.match(await rerun({ failedOnly: true }), repeated('has not finished yet'));
  assert.match(await rerun({ failedOnly: true, skipRepaired: true }), /^409 .*RUN_REPAIRED/);
  await send('POST', 'queue/tasks/job:resume');
  cluster.run(30_000);
  assert.match(await rerun({ failedOnly: true }), repeated('has succeeded'));
  assert.equal((await send('GET', 'runs')).match(/"shortId"/g)!.length, 2);
});

test('acting on many runs needs a count, reports each refusal, and can be repeated', async () => {
  const { cluster, api, send } = stage();
  const { runId } = await within(cluster, api.submit(jobSpec({ delay: '1d' })));
  assert.match(await send('POST', 'runs:cancel', {}), /^400 .*must have `runs`/);
  assert.match(await send('POST', 'runs:cancel', { selection: 'all' }), /^400 .*must be that of/);
  assert.match(await send('GET', 'runs?select=all'), /^400 .*select requires state/);
  const named = await send('POST', 'runs:cancel', { runs: ['zzzz', runId] });
  assert.match(named, /^200 {"done":1,"skipped":0,"refused":1,.*"zzzz","code":"RUN_NOT_FOUND"/);
  const list = await send('GET', 'runs?state=cancelled&select=all');
  const body = { selection: /"selection":"(.+?)"/.exec(list)![1], failedOnly: true };
  assert.match(await send('POST', 'runs:rerun', body), /^200 {"done":1,"skipped":0/);
  assert.match(await send('POST', 'runs:rerun', body), /^200 {"done":0,"skipped":1/);
  cluster.run(1000);
  assert.match(await send('GET', 'runs'), /"states":{"delayed":1,"rerun":1}/);
});
