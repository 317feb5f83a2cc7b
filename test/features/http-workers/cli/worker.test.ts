/** Tests the output of `skein worker list`, with the answer of a simulated cluster. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import test from 'node:test';
import { compileRun } from '../../../../src/pipeline/compile/compile.ts';
import { loadPipeline } from '../../../../src/pipeline/load.ts';
import { accessCluster, OWNER } from '../../../http/auth/access-cluster.ts';
import { TestBed } from '../../../cli/harness.ts';

test('`worker list` shows the display name of a foreach item [full]', async (t) => {
  const call = accessCluster('worker-list', 1).servers[0]!;
  const text = 'modules: { up: { worker: w, foreach: [linux] } }';
  const spec = await compileRun(await loadPipeline({ text }));
  await call(OWNER, 'POST /api/v1/runs', { payload: { spec } });
  await call(OWNER, 'POST /api/v1/workers', { payload: { workerId: 'one', silenceMs: 3_600_000 } });
  await call(OWNER, 'POST /api/v1/claims', { payload: { workerId: 'one' } });
  const { body } = await call(OWNER, 'GET /api/v1/workers');
  const server = createServer((_request, response) =>
    response.setHeader('content-type', 'application/json').end(body),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const { stdout, stderr } = await new TestBed(t).run(['worker', 'list', '--api', url]);
  assert.match(stdout, /^one .* up \(linux\)$/m, stderr);
});
