/** Tests cluster tokens, failed logins and the audit log over HTTP, on a simulated cluster. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { chain } from '../../../sim/scenarios/apart.ts';
import { FailedLogins } from '../../../src/http/auth/failed-logins.ts';
import { LOGIN_ADDRESSES_MAX } from '../../../src/http/limits.ts';
import type { AuditJson } from '../../../src/http/routes/access.ts';
import { digestOf, newClusterToken } from '../../../src/io/key/cluster-token.ts';
import { loadHttpToken } from '../../../src/io/key/http-token.ts';
import {
  accessCluster,
  createToken,
  nodeServer,
  OWNER,
  serve,
  type Call,
} from './access-cluster.ts';

const STATUS = 'GET /api/v1/status';

async function statusOf(...request: [Call, ...Parameters<Call>]): Promise<number> {
  const [call, ...rest] = request;
  return (await call(...rest)).statusCode;
}

async function logIn(call: Call, payload: object): Promise<{ headers: { cookie: string } }> {
  const { headers } = await call('', 'POST /api/v1/session', { payload });
  return { headers: { cookie: String(headers['set-cookie']).split(';')[0]! } };
}

test('a token is valid on every node from creation until it is revoked [full]', async () => {
  const { cluster, servers } = accessCluster('everywhere', 8);
  const logless = cluster.nodes.find(({ replica }) => replica === undefined);
  assert.ok(logless !== undefined);
  const token = await createToken(servers[0]!, 'ci', 'viewer');
  for (const call of servers) assert.equal(await statusOf(call, token, STATUS), 200);
  const revoked = await servers[1]!(OWNER, 'DELETE /api/v1/tokens/ci');
  assert.deepEqual(revoked.json(), { name: 'ci' });
  cluster.run(500);
  for (const call of servers) assert.equal(await statusOf(call, token, STATUS), 401);
});

test('retrying token creation creates only one token, and the API never exposes its digest', async () => {
  const [a, b] = accessCluster('twice', 2).servers as [Call, Call];
  const sha256 = digestOf(newClusterToken());
  const create = { payload: { name: 'ci', role: 'runner', sha256 } };
  const first = await a(OWNER, 'POST /api/v1/tokens', create);
  assert.equal((await b(OWNER, 'POST /api/v1/tokens', create)).body, first.body);
  const other = { payload: { name: 'ci', role: 'admin' } };
  assert.equal(await statusOf(a, OWNER, 'POST /api/v1/tokens', other), 409);
  assert.match((await a(OWNER, 'GET /api/v1/tokens')).body, /"count":1,.*"role":"runner"/);
  for (const path of ['tokens', 'audit', 'tables', 'tables/tokens', 'tables/tokens/ci'])
    assert.ok(!(await a(OWNER, `GET /api/v1/${path}`)).body.includes(sha256), path);
  const value = { role: 'admin', sha256, by: '' };
  assert.equal(
    await statusOf(a, OWNER, 'PUT /api/v1/tables/tokens/x', { payload: { value } }),
    404,
  );
  assert.equal(await statusOf(a, OWNER, 'DELETE /api/v1/tables/tokens/ci'), 404);

  const key = { headers: { 'idempotency-key': 'revoke-1' } };
  for (const call of [a, b])
    assert.equal(await statusOf(call, OWNER, 'DELETE /api/v1/tokens/ci', key), 200);
  assert.equal(await statusOf(a, OWNER, 'DELETE /api/v1/tokens/ci'), 404);
  assert.equal(await statusOf(a, OWNER, 'POST /api/v1/tokens', create), 409);
});

test('web UI sessions and login links inherit the role of their token and are revoked with it', async () => {
  const [call] = accessCluster('sessions', 1).servers as [Call];
  const token = await createToken(call, 'eve', 'viewer');
  const link = async (): Promise<object> => ({
    login: (await call(token, 'POST /api/v1/session:link')).json<{ login: string }>().login,
  });
  const sessions = [await logIn(call, { token }), await logIn(call, await link())];
  for (const session of sessions) {
    assert.equal(await statusOf(call, '', STATUS, session), 200);
    assert.equal(await statusOf(call, '', 'POST /api/v1/queue:pause', session), 403);
  }
  const unused = await link();
  await call(OWNER, 'DELETE /api/v1/tokens/eve');
  await createToken(call, 'eve', 'admin');
  for (const session of sessions) assert.equal(await statusOf(call, '', STATUS, session), 401);
  assert.equal(await statusOf(call, '', 'POST /api/v1/session', { payload: unused }), 403);
});

test('revoking a token on another node closes only the streams opened with that token [full]', async (t) => {
  const { cluster, servers } = accessCluster('streams', 2);
  const { app } = nodeServer(cluster.nodes[1]!);
  const url = await app.listen({ host: '127.0.0.1', port: 0 });
  const clock = setInterval(() => cluster.run(20), 20);
  t.after(() => app.close().finally(() => clearInterval(clock)));
  const open = async (name: string): Promise<ReadableStreamDefaultReader<Uint8Array>> => {
    const authorization = `Bearer ${await createToken(servers[0]!, name, 'viewer')}`;
    const response = await fetch(`${url}/api/v1/events?cluster=true`, {
      headers: { authorization },
    });
    assert.equal(response.status, 200);
    return response.body!.getReader();
  };
  const [revoked, kept] = [await open('eve'), await open('ada')];
  await servers[0]!(OWNER, 'DELETE /api/v1/tokens/eve');
  await assert.rejects(async () => {
    while (!(await revoked.read()).done);
  }, /terminated/);
  await servers[0]!(OWNER, 'POST /api/v1/queue:pause');
  for (let text = ''; !text.includes('event: queue');)
    text += Buffer.from((await kept.read()).value!).toString();
  await kept.cancel();
});

test("a trusted local client that sends a cluster token is limited to that token's permissions", async () => {
  const { cluster } = accessCluster('trusted', 1);
  const call = serve(cluster, cluster.nodes[0]!, { isTrusted: async () => true });
  const token = await createToken(call, 'eve', 'viewer');
  assert.equal(await statusOf(call, '', 'GET /api/v1/tokens'), 200);
  assert.equal(await statusOf(call, token, 'GET /api/v1/tokens'), 403);
  await call('', 'DELETE /api/v1/tokens/eve');
  assert.equal(await statusOf(call, token, STATUS), 401);
});

test("a cluster-wide API token cannot be used as a node's local token", () => {
  const token = newClusterToken();
  assert.throws(
    () => loadHttpToken({ token, tokenFile: '', keyFile: '', dataDir: '' }),
    ({ message }: Error) => message.includes('own token') && !message.includes(token),
  );
});

test('rate-limits failed logins per address without blocking valid clients', async () => {
  const [call] = accessCluster('failures', 1).servers as [Call];
  const token = await createToken(call, 'ci', 'viewer');
  for (let i = 0; i < 10; i++) assert.equal(await statusOf(call, newClusterToken(), STATUS), 401);
  const limited = await call('wrong', STATUS, { headers: { 'x-forwarded-for': '127.0.0.9' } });
  assert.equal(limited.statusCode, 429);
  assert.ok(Number(limited.headers['retry-after']) > 1);
  assert.equal(await statusOf(call, '', 'POST /api/v1/session', { payload: { token: 'x' } }), 429);
  assert.equal(await statusOf(call, 'wrong', STATUS, { remoteAddress: '127.0.0.2' }), 401);
  assert.equal(await statusOf(call, '', STATUS), 401);
  for (const valid of [token, OWNER]) assert.equal(await statusOf(call, valid, STATUS), 200);
});

test('the login rate limiter expires entries and evicts the oldest address when full', () => {
  let now = 0;
  const failures = new FailedLogins(() => now);
  const fail = (): void => {
    for (let i = 0; i < 10; i++) failures.add('a');
  };
  fail();
  assert.equal(failures.limitedMs('a'), 60_000);
  now = 60_000;
  assert.equal(failures.limitedMs('a'), 0);
  fail();
  assert.equal(failures.limitedMs('a'), 60_000);
  for (let i = 0; i < LOGIN_ADDRESSES_MAX; i++) failures.add(String(i));
  assert.equal(failures.limitedMs('a'), 0);
});

test('runs and the audit log record who made each change, without duplicates', async () => {
  const { cluster, servers } = accessCluster('audit', 2);
  const [a, b] = servers as [Call, Call];
  const token = await createToken(a, 'ci', 'runner');
  const spec = { name: 'p', params: {}, env: {}, bundles: {}, modules: chain(600_000) };
  const [first, second] = cluster.nodes.map((node) =>
    serve(cluster, node, { compile: () => spec }),
  );
  const keyed = (key: string) => ({ headers: { 'idempotency-key': key } });
  const submit = { payload: { pipeline: 'p' }, ...keyed('one') };
  const { runId } = (await first!(token, 'POST /api/v1/runs', submit)).json<{ runId: string }>();
  // The caller is not part of the request's identity.
  assert.match((await second!(OWNER, 'POST /api/v1/runs', submit)).body, /"duplicate":true/);
  for (const call of [a, b]) await call(token, 'POST /api/v1/runs/latest:cancel', keyed('two'));
  cluster.run(1000);
  const again = (await b(OWNER, `POST /api/v1/runs/${runId}:rerun`)).json<{ runId: string }>();
  await b(token, 'POST /api/v1/queue:pause');
  await b(OWNER, 'PUT /api/v1/tables/pauses/queue', { payload: { value: { reason: '' } } });
  await a(OWNER, 'POST /api/v1/queue:resume');
  const [nameA, nameB] = cluster.nodes.map(({ name }) => name);
  await a(OWNER, `POST /api/v1/nodes/${nameB}:drain`);
  await createToken(a, 'old', 'viewer');
  await a(OWNER, 'DELETE /api/v1/tokens/old');

  assert.match((await b(token, `GET /api/v1/runs/${runId}`)).body, /"startedBy":"ci"/);
  const audit = async (query: string): Promise<string[]> =>
    (await b(OWNER, `GET /api/v1/audit${query}`))
      .json<AuditJson>()
      .entries.map(({ by, action, target }) => `${by} ${action} ${target}`);
  assert.deepEqual(await audit(''), [
    `http.token@${nameA} tokens.revoke old`,
    `http.token@${nameA} tokens.create old`,
    `http.token@${nameA} nodes.drain ${nameB}`,
    `http.token@${nameA} queue.resume `,
    `http.token@${nameB} tables.put pauses/queue`,
    `http.token@${nameB} runs.rerun ${again.runId}`,
    `ci runs.cancel ${runId}`,
    `ci runs.submit ${runId}`,
    `http.token@${nameA} tokens.create ci`,
  ]);
  assert.deepEqual(await audit('?by=ci&action=submit'), [`ci runs.submit ${runId}`]);
});
