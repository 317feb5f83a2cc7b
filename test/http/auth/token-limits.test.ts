/** Tests the scope, the expiry and the request rate of tokens over HTTP, on a simulated cluster. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { waitModule } from '../../../sim/workload/waits.ts';
import { isSkeinError } from '../../../src/errors.ts';
import { RequestRates } from '../../../src/http/auth/request-rates.ts';
import { checkStart } from '../../../src/http/auth/token-scope.ts';
import type { TokenListJson } from '../../../src/http/routes/access.ts';
import { digestOf, newClusterToken } from '../../../src/io/key/cluster-token.ts';
import { accessCluster, createToken, nodeServer, OWNER, type Call } from './access-cluster.ts';

const STATUS = 'GET /api/v1/status';
const NONE = { expiresAt: 0, requestsPerMinute: 0, slots: 0 };

async function addTrigger(call: Call, name: string, wait = {}): Promise<string> {
  const spec = { name, params: {}, env: {}, bundles: {}, modules: [waitModule('gate', [], wait)] };
  const response = await call(OWNER, 'POST /api/v1/triggers', { payload: { name, spec } });
  assert.equal(response.statusCode, 200, response.body);
  return response.json<{ id: string }>().id;
}

async function cookieOf(call: Call, payload: object): Promise<{ headers: { cookie: string } }> {
  const { headers } = await call('', 'POST /api/v1/session', { payload });
  return { headers: { cookie: String(headers['set-cookie']).split(';')[0]! } };
}

test('a token with a scope starts and approves only its own triggers', async () => {
  const { cluster, servers } = accessCluster('scope', 1);
  const call = servers[0]!;
  const id = await addTrigger(call, 'deploy', { approvers: ['ada'] });
  const otherId = await addTrigger(call, 'other');
  const ci = await createToken(call, 'ci', 'runner', { start: ['deploy', otherId] });
  const ada = await createToken(call, 'ada', 'runner', { approve: ['deploy'] });
  const start = (token: string, trigger: string, params = {}) =>
    call(token, `POST /api/v1/triggers/${trigger}:run`, { payload: { params } });
  for (const name of ['other', otherId]) assert.equal((await start(ci, name)).statusCode, 403);
  for (const value of ['sh', null, { cid: 'x', name: 'x' }])
    assert.match((await start(ci, 'deploy', { tool: value })).body, /may not set the parameter/);
  assert.equal((await start(ci, id)).statusCode, 202);

  const { runId } = (await start(ci, 'deploy')).json<{ runId: string }>();
  const other = (await start(OWNER, 'other')).json<{ runId: string }>();
  cluster.run(1000);
  assert.match((await call(ada, `GET /api/v1/runs/${runId}`)).body, /"approvers":\["ada"\]/);
  const approve = (run: string): string => `POST /api/v1/runs/${run}/modules/gate:approve`;
  for (const token of [ci, OWNER])
    assert.equal((await call(token, approve(runId))).statusCode, 403);
  const { login } = (await call(ada, 'POST /api/v1/session:link')).json<{ login: string }>();
  const session = await cookieOf(call, { login });
  for (const route of [approve(other.runId), `POST /api/v1/runs/${runId}:cancel`])
    assert.equal((await call('', route, session)).statusCode, 403, route);
  assert.equal((await call('', approve(runId), session)).json<{ by: string }>().by, 'ada');
});

test('a scope allows the parameters that it names, and no trigger whose name is ambiguous', () => {
  const scope = { start: ['a'], approve: [], params: ['version'] };
  const caller = { name: 'ci', role: 'runner', limits: { ...NONE, scope } } as const;
  checkStart(caller, { name: 'a', sameName: [] }, { version: '1' });
  assert.throws(
    () => checkStart(caller, { name: 'a', sameName: [] }, { version: '1', b: 1 }),
    /"b"/,
  );
  assert.throws(() => checkStart(caller, { name: 'a', sameName: ['id'] }), /several triggers/);
});

test('limits are listed, and are refused if they are invalid or differ from a stored token', async () => {
  const call = accessCluster('create', 1).servers[0]!;
  const sha256 = digestOf(newClusterToken());
  const create = async (role: string, limits?: object, name = 'ci'): Promise<number> =>
    (await call(OWNER, 'POST /api/v1/tokens', { payload: { name, role, sha256, limits } }))
      .statusCode;
  for (const [role, limits] of [
    ['runner', { start: [] }],
    ['admin', { start: ['a'] }],
    ['viewer', { approve: ['a'] }],
    ['runner', { params: ['a'] }],
    ['admin', { slots: 1 }],
    ['runner', { approve: ['a'], slots: 1 }],
    ['runner', { slots: 0 }],
    ['runner', { expiresAt: '1970-01-01T00:00:00Z' }],
    ['runner', { secrets: ['a'] }],
  ] as const)
    assert.equal(await create(role, limits), 400, `${role} ${JSON.stringify(limits)}`);
  const expiresAt = '2999-01-01T00:00:00.000Z';
  const limits = { start: ['a', 'b'], params: ['v'], expiresAt, requestsPerMinute: 9, slots: 2 };
  assert.deepEqual([await create('runner', limits), await create('runner', limits)], [201, 201]);
  assert.deepEqual([await create('runner'), await create('runner', { slots: 2 })], [409, 409]);
  assert.equal(await create('runner', undefined, 'another'), 409);
  const { tokens } = (await call(OWNER, 'GET /api/v1/tokens')).json<TokenListJson>();
  assert.deepEqual(
    tokens.map((token) => token.limits),
    [{ ...limits, approve: [] }],
  );
});

test('an expired token, its sessions and its login links are refused', async (t) => {
  t.mock.timers.enable({ apis: ['Date'], now: Date.UTC(2030, 0, 1) });
  const call = accessCluster('expiry', 1).servers[0]!;
  const token = await createToken(call, 'ci', 'viewer', { expiresAt: '2030-01-01T00:00:30Z' });
  const session = await cookieOf(call, { token });
  const { login } = (await call(token, 'POST /api/v1/session:link')).json<{ login: string }>();
  t.mock.timers.tick(29_999);
  assert.equal((await call('', STATUS, session)).statusCode, 200);
  t.mock.timers.tick(1);
  const refused = await call(token, STATUS);
  assert.equal(refused.statusCode, 401);
  assert.match(refused.body, /The token ci expired at 2030-01-01T00:00:30/);
  assert.equal((await call('', STATUS, session)).statusCode, 401);
  for (const payload of [{ token }, { login }]) {
    const { statusCode, headers } = await call('', 'POST /api/v1/session', { payload });
    assert.ok(statusCode >= 400 && headers['set-cookie'] === undefined);
  }
});

test('a stream ends when its token expires [full]', async (t) => {
  t.mock.timers.enable({ apis: ['Date'], now: Date.UTC(2030, 0, 1) });
  const { cluster, servers } = accessCluster('expired stream', 1);
  const { app } = nodeServer(cluster.nodes[0]!);
  const url = await app.listen({ host: '127.0.0.1', port: 0 });
  const clock = setInterval(() => cluster.run(20), 20);
  t.after(() => app.close().finally(() => clearInterval(clock)));
  const token = await createToken(servers[0]!, 'ci', 'viewer', {
    expiresAt: '2030-01-02T00:00:00Z',
  });
  const response = await fetch(`${url}/api/v1/events?cluster=true`, {
    headers: { authorization: `Bearer ${token}` },
  });
  assert.equal(response.status, 200);
  t.mock.timers.tick(86_400_000);
  await assert.rejects(response.text(), /terminated/);
});

test('the request rate counts a token and its sessions together, on each node', async () => {
  const [here, there] = accessCluster('rate', 2).servers as [Call, Call];
  const token = await createToken(here, 'ci', 'viewer', { requestsPerMinute: 2 });
  const other = await createToken(here, 'other', 'viewer', { requestsPerMinute: 2 });
  const session = await cookieOf(here, { token });
  assert.equal((await here('', STATUS, session)).statusCode, 200);
  assert.equal((await here(token, 'GET /jobs')).statusCode, 200);
  const { statusCode, headers } = await here(token, STATUS);
  assert.deepEqual([statusCode, headers['x-skein-rate-limit']], [429, '2']);
  assert.ok(Number(headers['retry-after']) > 1);
  assert.equal((await here(other, STATUS)).statusCode, 200);
  assert.equal((await there(token, STATUS)).statusCode, 200);
});

test('a rate allows a burst of one minute, and a request after each Retry-After', () => {
  for (const requestsPerMinute of [1, 7, 60, 1000]) {
    let now = 12_345.678;
    const rates = new RequestRates(() => now);
    const limits = { ...NONE, requestsPerMinute };
    /** Sends requests until one is refused, and returns their number and its `Retry-After`. */
    const burst = (): [number, number] => {
      for (let sent = 0; ; sent++)
        try {
          rates.count({ name: 'ci', role: 'viewer', sha256: 'a', limits });
        } catch (error) {
          assert.ok(isSkeinError(error, 'LIMIT_EXCEEDED'));
          return [sent, Number((error.data['headers'] as Record<string, string>)['retry-after'])];
        }
    };
    const seconds = Math.ceil(60 / requestsPerMinute);
    assert.deepEqual([...burst(), ...burst()], [requestsPerMinute, seconds, 0, seconds]);
    now += seconds * 1000;
    assert.equal(burst()[0], Math.floor((seconds * requestsPerMinute) / 60));
    now += 3_600_000;
    assert.equal(burst()[0], requestsPerMinute);
  }
});
