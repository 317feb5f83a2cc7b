/** Tests the slot limit of a token over HTTP, on a simulated cluster. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { modulesOf } from '../../sim/workload/modules.ts';
import type { QueueJson } from '../../src/http/views/queue.ts';
import { accessCluster, createToken, OWNER } from './auth/access-cluster.ts';

const modules = modulesOf(3, { kind: 'ok', durationMs: 5000 }, { timeoutMs: 60_000 });
const spec = { name: 'work', params: {}, env: {}, bundles: {}, modules };

test('a slot limit covers runs, reruns and trigger runs, and outlives its token', async () => {
  const { cluster, servers } = accessCluster('slots', 3);
  const call = servers[0]!;
  const token = await createToken(call, 'ci', 'runner', { slots: 1 });
  const start = async (as: string, route: string, payload = {}, node = 0): Promise<string> => {
    const response = await servers[node]!(as, `POST /api/v1/${route}`, { payload });
    assert.ok(response.statusCode < 300, response.body);
    return response.json<{ runId: string }>().runId;
  };
  await start(OWNER, 'triggers', { name: 'work', spec });
  const earlier = await start(OWNER, 'triggers/work:run');
  await start(OWNER, `runs/${earlier}:cancel`);
  cluster.run(1000);
  await start(token, 'triggers/work:run', {}, 0);
  await start(token, `runs/${earlier}:rerun`, {}, 1);
  await start(token, 'runs', { spec }, 2);
  assert.equal((await call(OWNER, 'DELETE /api/v1/tokens/ci')).statusCode, 200);

  for (const ready of [8, 7, 6]) {
    const { users } = (await call(OWNER, 'GET /api/v1/queue')).json<QueueJson>();
    assert.deepEqual(users, [{ kind: 'token', name: 'ci', runs: 3, ready, slots: 1, slotsMax: 1 }]);
    cluster.run(5200);
  }
  assert.match(
    (await call(OWNER, 'GET /api/v1/queue/explain')).body,
    /token ci is limited to 1 slot; its runs hold 1/,
  );
});

test('a token with a slot limit cannot start runs that would escape it or never fit', async () => {
  const call = accessCluster('escape', 1).servers[0]!;
  const token = await createToken(call, 'ci', 'runner', { slots: 1 });
  const large = modules.map((one) => ({ ...one, requires: { ...one.requires, cpu: 2 } }));
  const trigger = { name: 'work', spec: { ...spec, modules: large } };
  assert.equal((await call(OWNER, 'POST /api/v1/triggers', { payload: trigger })).statusCode, 200);
  const period = { from: '2020-01-01T00:00:00Z', to: '2020-01-02T00:00:00Z' };
  for (const [route, payload, message] of [
    ['triggers', trigger, /may not add or change a trigger/],
    ['triggers/work/backfills', period, /may not start a backfill/],
    ['triggers/work:run', {}, /requires 2 slots, but token ci is limited to 1/],
    ['runs', { spec: trigger.spec }, /requires 2 slots, but token ci is limited to 1/],
  ] as const)
    assert.match((await call(token, `POST /api/v1/${route}`, { payload })).body, message);
});
