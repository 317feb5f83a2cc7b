import assert from 'node:assert/strict';
import test from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { taskRun } from '../../../sim/workload/job-client.ts';
import { SkeinError } from '../../../src/errors.ts';
import type { BatchAnswerJson } from '../../../src/http/submissions/job-batch.ts';
import type { NodeApi } from '../../../src/runtime/api.ts';
import { createNodeApi } from '../../../src/runtime/node-api.ts';
import { accessCluster, OWNER, serve } from '../auth/access-cluster.ts';

test('a busy node refuses a batch as a whole, unless it has accepted some of its jobs', async () => {
  const { cluster } = accessCluster('busy', 1);
  const node = cluster.nodes[0]!;
  const submitJobs = async (_run: unknown, jobs: readonly { requestKey: string }[]) =>
    jobs.map(({ requestKey }) =>
      requestKey === 'early'
        ? ({ type: 'run', run: 1, runId: 'abcd' as never, duplicate: false } as const)
        : new SkeinError('LIMIT_EXCEEDED', 'busy', { retryable: true }),
    );
  const call = serve(cluster, node, { api: { ...createNodeApi(node.runtime!), submitJobs } });
  const spec = taskRun('mail', { kind: 'ok', durationMs: 1 });
  const post = (...keys: string[]) =>
    call(OWNER, 'POST /api/v1/runs:batch', {
      payload: { spec, jobs: keys.map((requestKey) => ({ requestKey })) },
    });

  const whole = await post('late', 'later');
  assert.equal(whole.statusCode, 429, whole.body);
  assert.equal(whole.json<{ retryable: boolean }>().retryable, true);

  const { jobs } = (await post('early', 'late')).json<BatchAnswerJson>();
  assert.deepEqual([jobs[0]!.accepted?.runId, jobs[1]!.refused?.retryable], ['abcd', true]);
});

test('jobs that start alone keep their order if they have one `debounce` value', async () => {
  const { cluster } = accessCluster('alone', 1);
  const node = cluster.nodes[0]!;
  const accepted: string[] = [];
  const submit: NodeApi['submit'] = async (_spec, { requestKey } = {}) => {
    if (requestKey === 'old') for (let turn = 0; turn < 5; turn++) await nextTurn();
    accepted.push(requestKey!);
    return { run: 1, runId: 'abcd' as never, duplicate: false } as never;
  };
  const submitJobs = async (_run: unknown, jobs: readonly unknown[]) => jobs.map(() => undefined);
  const api = { ...createNodeApi(node.runtime!), submit, submitJobs };
  const spec = taskRun('mail', { kind: 'ok', durationMs: 1 });
  const jobs = ['old', 'new'].map((requestKey) => ({ requestKey, delay: '1h', debounce: 'd' }));
  const call = serve(cluster, node, { api });
  const answer = await call(OWNER, 'POST /api/v1/runs:batch', { payload: { spec, jobs } });
  assert.deepEqual(accepted, ['old', 'new'], answer.body);
});
