/** Tests the views of a run that is too large for one message between nodes. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { presentRun } from '../../../src/http/views/runs.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { createNodeApi } from '../../../src/runtime/node-api.ts';
import { accessCluster, OWNER } from '../auth/access-cluster.ts';

const ITEMS = 1500;

test('a follower streams a large run from its own replica, as the leader would show it [full]', async () => {
  const { cluster, servers } = accessCluster('large-views', 3);
  const at = cluster.nodes.findIndex(({ runtime }) => !runtime!.replica!.leads);
  const [call, api] = [servers[at]!, createNodeApi(cluster.nodes[at]!.runtime!)];
  const settled = async <T>(pending: Promise<T>): Promise<T> => {
    while ((await Promise.race([pending, setImmediate()])) === undefined) cluster.run(5);
    return pending;
  };
  const items = Array.from({ length: ITEMS }, (_, item) => item);
  const text = `modules: { each: { worker: w, foreach: [${items.join()}] } }`;
  const spec = await compileRun(await loadPipeline({ text }));
  await call(OWNER, 'POST /api/v1/runs', { payload: { spec } });
  await call(OWNER, 'POST /api/v1/runs/latest:cancel');

  const view = await settled(api.run('latest'));
  assert.equal(view.moduleList.length, ITEMS + 1);
  assert.deepEqual((await call(OWNER, 'GET /api/v1/runs/latest')).json(), presentRun(view));
  assert.deepEqual(
    (await call(OWNER, 'GET /api/v1/runs/latest/results')).json(),
    await settled(api.results('latest')),
  );
  // An answer from the leader would be an array.
  const isWhole = api.withRun('latest', {}, ({ moduleList }) => Array.isArray(moduleList));
  assert.equal(await settled(isWhole), false);
});
