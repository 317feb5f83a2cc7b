/** Pausing a task and skipping repaired runs need level 10, and counting jobs does not. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { steadyCluster } from '../../sim/scenarios/steady.ts';
import { jobSpec } from '../../sim/workload/job-spec.ts';
import { createNodeApi } from '../../src/runtime/node-api.ts';
import { within } from '../runtime/within.ts';
import { testServer } from './support.ts';

for (const [level, paused, rerun] of [
  [10, /^200 .*"changed":true/, /^202 /],
  [9, /^503 .*pauses of single tasks need protocol level 10/, /^503 .*upgrade all nodes/],
] as const)
  test(`the operations on jobs at level ${level}`, async () => {
    const cluster = steadyCluster({ seed: 'task-queues', nodes: 1, level });
    const api = createNodeApi(cluster.nodes[0]!.runtime!);
    const { request } = testServer({ api });
    const send = async (
      method: 'GET' | 'POST',
      path: string,
      payload?: object,
    ): Promise<string> => {
      const pending = request({ method, url: `/api/v1/${path}`, ...(payload && { payload }) });
      while ((await Promise.race([pending, setImmediate()])) === undefined) cluster.run(20);
      const { statusCode, body } = await pending;
      return `${statusCode} ${body}`;
    };
    const { runId } = await within(cluster, api.submit(jobSpec({ delay: '1d' })));
    assert.match(await send('GET', 'queue/tasks'), /^200 .*"name":"job".*"delayed":1/);
    assert.match(await send('POST', 'queue/tasks/job:pause'), paused);
    await within(cluster, api.cancel(runId));
    assert.match(await send('POST', `runs/${runId}:rerun`, { skipRepaired: true }), rerun);
  });
