/** Checks the edge cases of the compatible APIs on a simulated cluster. Their scripts run in test/e2e. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { LightMyRequestResponse } from 'fastify';
import { SkeinError } from '../../src/errors.ts';
import type { JobJson } from '../../src/http/compat/job-views.ts';
import { JOBS_LISTED_MAX } from '../../src/http/compat/limits.ts';
import type { RunListOptions } from '../../src/runtime/api.ts';
import { createNodeApi } from '../../src/runtime/node-api.ts';
import { module, spec } from '../core/cell/support/cells.ts';
import { within } from '../runtime/within.ts';
import { accessCluster, createToken, OWNER, serve, type Call } from './auth/access-cluster.ts';
import { testServer } from './support.ts';

const API = '/api/distributed';

function post(
  call: Call,
  path: string,
  payload: object,
  token = OWNER,
): Promise<LightMyRequestResponse> {
  return call(token, `POST ${path}`, { payload });
}

async function create(call: Call, path: string, payload: object, token = OWNER): Promise<string> {
  const response = await post(call, path, payload, token);
  assert.equal(response.statusCode, 201, response.body);
  return response.json<{ id: string }>().id;
}

async function next(call: Call, agent: string): Promise<JobJson | null> {
  const response = await call(OWNER, `GET /jobs/next?node_id=${agent}`);
  assert.equal(response.statusCode, 200, response.body);
  return response.json<{ job: JobJson | null }>().job;
}

async function expect(call: Call, route: string, fields: object): Promise<void> {
  assert.partialDeepStrictEqual((await call(OWNER, route)).json(), fields);
}

test('a browser gets the web UI without a token, and other clients get the API', async () => {
  const { request } = testServer({ token: OWNER });
  const browser = 'text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8';
  for (const [url, view] of [
    ['/nodes', '/machines'],
    ['/jobs?x', '/runs'],
  ] as const) {
    for (const accept of [browser, 'text/html'])
      assert.equal((await request({ url, headers: { accept } })).headers.location, view);
    // The second is the default of Java's HttpURLConnection.
    for (const accept of ['*/*', 'text/html, image/gif, image/jpeg, *; q=.2, */*; q=.2']) {
      const { statusCode, headers, body } = await request({ url, headers: { accept } });
      assert.deepEqual(
        [statusCode, headers['www-authenticate'], headers.vary],
        [401, 'Bearer', 'accept'],
      );
      assert.match(body, /^A bearer token is required/);
    }
  }
});

test('the .NET worker routes return 404 with instructions for adding a node', async () => {
  const { request } = testServer();
  for (const path of ['workers/register', 'workers/heartbeat', 'execution/execute']) {
    const { statusCode, body } = await request({
      method: 'POST',
      url: `/api/${path}`,
      payload: {},
    });
    assert.equal(statusCode, 404);
    assert.match(body, /skein --bootstrap HOST:9000/);
  }
});

test('reassigns the job of an unresponsive agent, and rejects its late result [full]', async () => {
  const { cluster, servers } = accessCluster('compat-silence', 1);
  const call = servers[0]!;
  const silent = await create(call, '/nodes/register', {});
  const id = await create(call, '/jobs', { scenario: 'x' });
  await next(call, silent);
  cluster.run(100_000);
  await expect(call, 'GET /nodes', { nodes: [{ status: 'offline' }] });
  await expect(call, 'GET /jobs', { jobs: [{ status: 'pending', retry_count: 1 }] });
  const other = await create(call, '/nodes/register', {});
  assert.equal((await next(call, other))?.id, id);
  const result = { job_id: id, status: 'completed' };
  assert.equal((await post(call, '/results', { ...result, node_id: silent })).statusCode, 409);
  const anonymous = await post(call, '/results', result);
  assert.equal(anonymous.statusCode, 400);
  assert.match(anonymous.body, /several workers .* node_id/);
  await expect(call, 'GET /jobs', { jobs: [{ status: 'running', node_id: other }] });
  const beat = await call(OWNER, `POST /nodes/${silent}/heartbeat`, {
    headers: { 'content-type': 'application/json' },
  });
  assert.deepEqual([beat.statusCode, beat.body], [200, '']);
});

test("the compatibility API rejects accidental claims and requests with another agent's token [full]", async () => {
  const call = accessCluster('compat-guards', 1).servers[0]!;
  const [own, other] = [
    await createToken(call, 'own', 'worker'),
    await createToken(call, 'other', 'worker'),
  ];
  const agent = await create(call, '/nodes/register', {}, own);
  const id = await create(call, '/jobs', { scenario: 'x' });
  const url = `/jobs/next?node_id=${agent}`;
  const { nodes } = (await call(OWNER, 'GET /api/v1/nodes')).json<{
    nodes: { nodeId: string }[];
  }>();
  for (const [status, token, route, headers = {}] of [
    [403, other, `GET ${url}`],
    [403, other, `POST /nodes/${agent}/heartbeat`],
    [403, other, `DELETE ${API}/workers/${agent}`],
    [403, own, `DELETE ${API}/workers/${nodes[0]!.nodeId}`],
    [403, own, `GET ${url}`, { 'sec-fetch-site': 'cross-site' }],
    [405, own, `HEAD ${url}`],
    [400, own, 'GET /jobs/next'],
    [404, own, 'GET /jobs/next?node_id=unknown'],
    [404, own, 'POST /nodes/unknown/heartbeat'],
  ] as const)
    assert.equal((await call(token, route, { headers })).statusCode, status, route);
  await expect(call, 'GET /jobs', { jobs: [{ status: 'pending' }] });
  assert.equal((await call(own, `GET ${url}`)).json<JobJson>().id, id);
  const result = { job_id: id, status: 'completed' };
  assert.equal((await post(call, '/results', result, other)).statusCode, 403);
  await post(call, `/api/v1/runs/${id}:cancel`, {});
  assert.equal((await post(call, '/results', result, own)).statusCode, 409);
});

test('the compatibility API rejects invalid executions and hands out no jobs while the queue is paused [full]', async () => {
  const call = accessCluster('compat-errors', 1).servers[0]!;
  const job = { id: 'a', type: 't' };
  for (const [jobs, message] of [
    [undefined, /\$\.jobs/],
    [[{ ...job, dependsOn: ['nothing'] }], /nothing/],
    [
      [
        { ...job, dependsOn: ['b'] },
        { id: 'b', type: 't', dependsOn: ['a'] },
      ],
      /cycle/,
    ],
    [[job, job], /twice|duplicate|two/],
    [[{ ...job, config: { priority: 11 } }], /priority/],
  ] as const) {
    const response = await post(call, `${API}/execute`, { workflowId: 'w', jobs });
    const { success, error } = response.json<{ success: boolean; error: string }>();
    assert.deepEqual([response.statusCode, success], [400, false]);
    assert.match(error, message);
  }
  const unknown = await call(OWNER, `GET ${API}/execute/non-existent-id`);
  assert.deepEqual(
    [unknown.statusCode, unknown.json<{ success: boolean }>().success],
    [404, false],
  );

  const agent = await create(call, '/nodes/register', {});
  await expect(call, `POST ${API}/queue/pause`, { success: true });
  const id = await create(call, '/jobs', { scenario: 'x' });
  await expect(call, `GET ${API}/queue/stats`, { stats: { waiting: 0, paused: 1 } });
  assert.equal(await next(call, agent), null);
  await expect(call, `POST ${API}/queue/resume`, { success: true });
  assert.equal((await next(call, agent))?.id, id);
});

test('in the compatibility API, a job is created even if its run cannot be read afterwards [full]', async (t) => {
  const { cluster } = accessCluster('compat-created', 1);
  const api = createNodeApi(cluster.nodes[0]!.runtime!);
  t.mock.method(api, 'summary', () => Promise.reject(new SkeinError('NO_LEADER', 'no leader')));
  const call = serve(cluster, cluster.nodes[0]!, { api });
  const id = await create(call, '/jobs', { scenario: 'x' });
  await expect(call, 'GET /jobs', { count: 1, jobs: [{ id }] });
});

test('the compatibility API lists the newest jobs without counting unrelated runs towards the limit [full]', async (t) => {
  const { cluster } = accessCluster('compat-list', 1);
  const api = createNodeApi(cluster.nodes[0]!.runtime!);
  const list = api.runList.bind(api);
  const query = t.mock.method(api, 'runList', (options: RunListOptions) => {
    assert.equal(options.limit, JOBS_LISTED_MAX);
    return list({ ...options, limit: 2 });
  });
  const call = serve(cluster, cluster.nodes[0]!, { api });
  for (const scenario of ['a', 'b', 'c']) await create(call, '/jobs', { scenario });
  await within(cluster, api.submit(spec([module('other')])));
  const jobs = [{ scenario: 'b' }, { scenario: 'c' }];
  await expect(call, 'GET /jobs', { count: 2, truncated: true, jobs });
  assert.equal(query.mock.callCount(), 1);
});
