/** Tests output values that are too large for one log entry, and for the state. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { outputOf } from '../../../sim/workload/behaviour.ts';
import { VALUE_BYTES_MAX } from '../../../src/core/cell/spec/limits.ts';
import { packsOfRun } from '../../../src/core/cell/state/packs/refs.ts';
import type { ModuleJson } from '../../../src/http/views/runs.ts';
import type { ClaimJson } from '../../../src/features/http-workers/http/schemas.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { accessCluster, OWNER } from '../auth/access-cluster.ts';

test('stores a 1 MiB value from an HTTP worker, and reports an error if it is later lost [full]', async () => {
  const { cluster, servers } = accessCluster('large-values', 1);
  const get = (path: string) => servers[0]!(OWNER, `GET /api/v1/runs/latest${path}`);
  const post = (path: string, payload: object) =>
    servers[0]!(OWNER, `POST /api/v1/${path}`, { payload });
  const text = 'modules: { fit: { worker: w, timeout: 0 } }';
  await post('runs', { spec: await compileRun(await loadPipeline({ text })) });
  // Virtual time passes quickly while the server works.
  await post('workers', { workerId: 'one', silenceMs: 3_600_000 });
  const { claimId } = (await post('claims', { workerId: 'one' })).json<ClaimJson>();
  // Short fractions grow the most in the wire form.
  const curve = Array.from({ length: VALUE_BYTES_MAX / 4 - 1 }, () => 0.1);
  // The simulator checks every module's `sum`.
  const values = { curve, sum: outputOf('fit', {}) };
  assert.match((await post(`claims/${claimId}:complete`, { values })).body, /succeeded/);
  cluster.run(5000);
  assert.deepEqual((await get('/modules/fit')).json<ModuleJson>().values, values);

  const { process, runtime } = cluster.nodes[0]!.incarnation!;
  for (const run of runtime.replica!.state.runs.values())
    for (const cid of packsOfRun(run).keys())
      process.run(() => runtime.blobs.remove(cid, () => undefined));
  cluster.run(6000);
  for (const path of ['', '/modules', '/modules/fit', '/results']) {
    assert.match((await get(path)).body, /BLOB_NOT_FOUND/, path);
    assert.match((await get(`${path}?partial=true`)).body, /"valuesUnavailable":true/, path);
  }
  for (const path of ['/table', '/artifacts', '/modules/fit/explain', '/modules/fit/spec'])
    assert.equal((await get(path)).statusCode, 200, path);
});
