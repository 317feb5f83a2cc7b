/** Tests every route and every kind of bad request, without sockets. */
import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import type { RunSpec } from '../../src/core/cell/spec/types.ts';
import { errorCodes, SkeinError, type ErrorCode } from '../../src/errors.ts';
import type { NodeView } from '../../src/runtime/api.ts';
import { runListSchema, type RunListJson } from '../../src/http/views/run-lists.ts';
import { runSpecSchema } from '../../src/http/server/schemas.ts';
import * as queue from '../../src/http/views/queue.ts';
import * as clusterView from '../../src/http/views/cluster.ts';
import * as eventView from '../../src/http/views/events.ts';
import * as runView from '../../src/http/views/runs.ts';
import * as parts from '../../src/http/views/common.ts';
import { FAKE_START, fakeSpec } from '../support/fake-node.ts';
import { testServer } from './support.ts';

const runs = '/api/v1/runs';

test('responses match the OpenAPI schemas', async () => {
  const { api, request } = testServer();
  api.play((await api.submit(fakeSpec())).runId);
  const answers: [string, { parse(value: unknown): unknown }][] = [
    ['/api/v1/status', clusterView.statusSchema],
    ['/api/v1/nodes', clusterView.nodeListSchema],
    ['/api/workers', clusterView.nodeListSchema],
    ['/api/v1/nodes/node1', clusterView.nodeViewSchema],
    ['/api/v1/join', clusterView.joinSchema],
    ['/api/v1/nodes/node1/loss', clusterView.nodeLossSchema],
    ['/api/v1/nodes/node1/history', clusterView.nodeHistorySchema],
    [runs, runListSchema],
    [`${runs}?group=name`, runListSchema],
    [`${runs}/7f01`, runView.runViewSchema],
    [`${runs}/7f01?consistency=strong`, runView.runViewSchema],
    ['/api/v1/queue/explain', queue.queueExplanationSchema],
    ['/livez', clusterView.healthSchema],
    ['/readyz', clusterView.healthSchema],
    ['/api/health', clusterView.healthSchema],
  ];
  for (const [url, schema] of answers) {
    const answer = await request({ url });
    assert.equal(answer.statusCode, 200, url);
    schema.parse(answer.json());
  }
  for (const event of api.events) eventView.runEventSchema.parse(eventView.presentEvent(event));
});

test('submitting a run returns 202 with a Location header, and creates one run per Idempotency-Key', async () => {
  const { api, request } = testServer();
  const submit = (headers: Record<string, string>) =>
    request({ method: 'POST', url: runs, payload: { spec: fakeSpec() }, headers });
  const first = await submit({ 'idempotency-key': 'k-1' });
  assert.equal(first.statusCode, 202);
  assert.deepEqual(runView.acceptedSchema.parse(first.json()), {
    runId: '7f01-5bd1e7c09a4f4e0c8a8f7d2b6e3c1a90',
    requestKey: 'k-1',
    duplicate: false,
    status: 'pending',
  });
  assert.equal(first.headers.location, `${runs}/7f01-5bd1e7c09a4f4e0c8a8f7d2b6e3c1a90`);
  assert.equal(
    (await submit({ 'idempotency-key': 'k-1' })).json<{ duplicate: boolean }>().duplicate,
    true,
  );
  const quoted = runView.acceptedSchema.parse(
    (await submit({ 'idempotency-key': '"k-1"' })).json(),
  );
  assert.deepEqual([quoted.requestKey, quoted.duplicate], ['k-1', true]);
  assert.deepEqual(api.submitted, [fakeSpec()]);
  for (const key of ['has spaces', '"k-1', '""']) {
    const bad = await submit({ 'idempotency-key': key });
    assert.equal(bad.statusCode, 400);
    assert.match(bad.json<{ detail: string }>().detail, /Idempotency-Key/);
  }
});

test('the submit endpoint accepts pipeline text, and reports error locations', async () => {
  const compiled: unknown[] = [];
  const { api, request } = testServer({
    compile: (text, file, params) => {
      compiled.push([text, file, params]);
      if (text === 'bad')
        throw new SkeinError('PIPELINE_INVALID', '1 problem in x.yaml', {
          problems: [{ file: 'x.yaml', line: 3, column: 5, message: 'unknown key' }],
        });
      return fakeSpec();
    },
  });
  assert.equal(
    (
      await request({
        method: 'POST',
        url: runs,
        payload: { pipeline: 'name: x', file: 'x.yaml', params: { crf: 3 } },
      })
    ).statusCode,
    202,
  );
  assert.deepEqual(compiled, [['name: x', 'x.yaml', { crf: 3 }]]);
  assert.equal(
    (
      await request({
        method: 'POST',
        url: runs,
        payload: { pipeline: 'name: x', priority: 9, maxParallel: 2 },
      })
    ).statusCode,
    202,
  );
  assert.deepEqual(api.submitted.at(-1)?.policy, { priority: 9, parallelMax: 2, barrier: 'none' });
  assert.match(
    (await request({ method: 'POST', url: runs, payload: { pipeline: 'name: x', priority: 0 } }))
      .body,
    /\$\.priority/,
  );
  const bad = await request({ method: 'POST', url: runs, payload: { pipeline: 'bad' } });
  assert.equal(bad.statusCode, 422);
  assert.deepEqual(bad.json<{ problems: unknown }>().problems, [
    { file: 'x.yaml', line: 3, column: 5, message: 'unknown key' },
  ]);
});

const blobName = 'bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy';

test('reports the path of an invalid field in a request body', async () => {
  const { request } = testServer();
  const good = fakeSpec();
  const change = (at: number, patch: object): unknown => ({
    ...good,
    modules: good.modules.map((module, i) => (i === at ? { ...module, ...patch } : module)),
  });
  const cases: [unknown, string, RegExp][] = [
    [{}, '$.spec', /expected object/],
    [{ spec: good, sepc: 1 }, '$', /Unrecognized key: "sepc"/],
    [{ spec: { ...good, nmae: 1 } }, '$.spec', /Unrecognized key: "nmae"/],
    [{ spec: { ...good, modules: [] } }, '$.spec.modules', />=1 items/],
    [
      { spec: { ...good, params: { x: 'a'.repeat(3), deep: nest(40) } } },
      '$.spec.params.deep',
      /nested at most 32/,
    ],
    [{ spec: { ...good, env: { 'MY-VAR': 3 } } }, '$.spec.env["MY-VAR"]', /expected string/],
    [
      { spec: change(2, { needs: [99] }) },
      '$.spec.modules[2].needs[0]',
      /no module at position 99/,
    ],
    [{ spec: change(2, { needs: [2] }) }, '$.spec.modules[2].needs[0]', /cannot depend on itself/],
    [{ spec: change(0, { needs: [3] }) }, '$.spec.modules[0].needs', /cycle/],
    [
      { spec: change(1, { name: 'FetchData' }) },
      '$.spec.modules[1].name',
      /duplicate name, also used by module 0/,
    ],
    [{ spec: change(1, { name: 'a\nb' }) }, '$.spec.modules[1].name', /control characters/],
    [
      { spec: change(0, { action: { type: 'exec', command: 'x' } }) },
      '$.spec.modules[0].action.type',
      /Invalid/,
    ],
    [
      {
        spec: change(0, {
          action: { type: 'bundle', bundle: 'a'.repeat(64), export: 'x', sourceName: 'x.ts' },
        }),
      },
      '$.spec.modules[0].action.bundle',
      /a bundle that is not in `bundles`/,
    ],
    [
      { spec: { ...good, bundles: { ab: 'x'.repeat(40_000) } } },
      '$.spec.bundles.ab',
      /at most 32768 bytes/,
    ],
    [
      {
        spec: {
          ...good,
          bundles: { [blobName]: { kind: 'file', cid: 'bafyx', name: 'a.ts', size: 1, count: 1 } },
        },
      },
      `$.spec.bundles.${blobName}.cid`,
      /must be the CID of a blob/,
    ],
    [
      {
        spec: {
          ...good,
          bundles: {
            [blobName]: { kind: 'file', cid: blobName, name: 'a.ts', size: 1e9, count: 1 },
          },
        },
      },
      `$.spec.bundles.${blobName}.size`,
      /<=67108864/,
    ],
    [
      {
        spec: {
          ...good,
          bundles: { other: { kind: 'file', cid: blobName, name: 'a.ts', size: 1, count: 1 } },
        },
      },
      '$.spec.bundles.other',
      /the key must be the CID of its blob/,
    ],
    [{ spec: change(0, { timeoutMs: -1 }) }, '$.spec.modules[0].timeoutMs', />=0/],
    [
      { spec: change(0, { foreach: { source: { type: 'lst' }, failFast: true, parallelMax: 0 } }) },
      '$.spec.modules[0].foreach.source.type',
      /'files' \| 'value' \| 'param' \| 'list'/,
    ],
    [
      { spec: change(0, { retry: { ...good.modules[0]?.retry, attempts: 0 } }) },
      '$.spec.modules[0].retry.attempts',
      />=1/,
    ],
    [
      { spec: change(0, { action: { type: 'run', command: 'x'.repeat(70_000) } }) },
      '$.spec.modules[0].action.command',
      /at most 65536 bytes/,
    ],
  ];
  for (const [payload, path, message] of cases) {
    const answer = await request({ method: 'POST', url: runs, payload: payload as object });
    assert.equal(answer.statusCode, 400, JSON.stringify(answer.json()));
    assert.match(String(answer.headers['content-type']), /^application\/problem\+json/);
    const problem = answer.json<{ code: string; problems: { path: string; message: string }[] }>();
    assert.equal(problem.code, 'REQUEST_INVALID');
    const place = problem.problems.find((other) => other.path === path);
    assert.ok(place, `${path} not in ${JSON.stringify(problem.problems)}`);
    assert.match(place.message, message);
  }
});

function nest(depth: number): unknown {
  return depth === 0 ? 1 : [nest(depth - 1)];
}

test('rejects malformed bodies, wrong content types and oversized requests', async () => {
  const { request } = testServer({ bodyBytesMax: 1000 });
  const post = (payload: string, type = 'application/json') =>
    request({ method: 'POST', url: runs, payload, headers: { 'content-type': type } });
  const cases: [Promise<{ statusCode: number; json: () => unknown }>, number, string, RegExp][] = [
    [post('{"a":'), 400, 'REQUEST_INVALID', /not valid JSON: /],
    [post('[1,2'), 400, 'REQUEST_INVALID', /not valid JSON: /],
    [post('{"__proto__": {"admin": true}}'), 400, 'REQUEST_INVALID', /not valid JSON/],
    [post(''), 400, 'REQUEST_INVALID', /The body is invalid/],
    [post('\u0000'), 400, 'REQUEST_INVALID', /has NUL bytes/],
    [post('<run/>', 'application/xml'), 415, 'REQUEST_INVALID', /Unsupported Media Type/i],
    [
      post('{"spec":{}}', 'application/octet-stream'),
      415,
      'REQUEST_INVALID',
      /Unsupported Media Type/i,
    ],
    [post(JSON.stringify({ spec: 'x'.repeat(2000) })), 413, 'REQUEST_TOO_LARGE', /too large/],
  ];
  for (const [answer, status, code, detail] of cases) {
    const { statusCode, json } = await answer;
    const problem = json() as { code: string; detail: string; status: number };
    assert.deepEqual(
      [statusCode, problem.status, problem.code],
      [status, status, code],
      problem.detail,
    );
    assert.match(problem.detail, detail);
  }
});

test('rejects unknown paths, methods, verbs and query parameters', async () => {
  const { request } = testServer();
  const cases: ['GET' | 'POST' | 'DELETE' | 'PUT', string, number, RegExp][] = [
    ['GET', '/nope', 404, /No such route: GET \/nope/],
    ['GET', '/page/nope.js', 404, /The web UI has no file/],
    ['DELETE', runs, 405, /allowed: GET, HEAD, POST/],
    ['PUT', `${runs}/7f`, 405, /allowed: GET, HEAD, POST/],
    ['POST', `${runs}/7f:explode`, 404, /:cancel/],
    ['POST', `${runs}/7f`, 404, /:cancel/],
    ['POST', '/api/v1/queue:explode', 404, /:pause, …:resume/],
    ['POST', '/api/v1/queue', 404, /:pause, …:resume/],
    ['GET', '/api/v1/queue:pause', 405, /allowed: POST/],
    ['POST', '/api/v1/nodes/node1:explode', 404, /:drain, …:undrain/],
    ['GET', `${runs}?limt=3`, 400, /Unrecognized key: "limt"/],
    ['GET', `${runs}?limit=0`, 400, /\$\.limit/],
    ['GET', `${runs}?limit=abc`, 400, /\$\.limit/],
    ['GET', `${runs}?phase=done`, 400, /\$\.phase/],
    ['GET', `${runs}?cursor=gone`, 400, /cursor refers to a run/],
    ['GET', `${runs}/zzz`, 404, /No run has the id "zzz"/],
    ['GET', '/api/v1/nodes/zzz', 404, /No node is named "zzz"/],
    ['GET', `${runs}/%zz`, 400, /not a valid url/],
    ['GET', `${runs}/zzz/events`, 404, /No run/],
    ['GET', `${runs}/zzz/events?after=-1`, 400, /\$\.after/],
  ];
  for (const [method, url, status, detail] of cases) {
    const answer = await request({ method, url });
    assert.equal(answer.statusCode, status, `${method} ${url}`);
    assert.match(String(answer.headers['content-type']), /^application\/problem\+json/);
    assert.match(answer.json<{ detail: string }>().detail, detail);
  }
  assert.equal((await request({ method: 'DELETE', url: runs })).headers.allow, 'GET, HEAD, POST');
});

test('HEAD returns the same response as GET without the body', async () => {
  const { api, request } = testServer();
  await api.submit(fakeSpec());
  for (const url of ['/readyz', '/livez', runs, `${runs}/7f01`, `${runs}/nothing`]) {
    const [head, get] = [await request({ method: 'HEAD', url }), await request({ url })];
    assert.equal(head.payload, '', url);
    assert.deepEqual(
      [head.statusCode, head.headers['content-type'], head.headers['content-length']],
      [get.statusCode, get.headers['content-type'], get.headers['content-length']],
      url,
    );
  }
  const stream = await request({ method: 'HEAD', url: '/api/v1/events' });
  assert.match(String(stream.headers['content-type']), /^text\/event-stream/);
});

test('the run list supports cursor-based pagination', async () => {
  const { api, request } = testServer();
  for (let i = 0; i < 5; i++) await api.submit(fakeSpec());
  const seen: string[] = [];
  let cursor: string | null = '';
  for (let pages = 0; cursor !== null && pages < 9; pages++) {
    const page: RunListJson = (
      await request({ url: `${runs}?limit=2${cursor === '' ? '' : `&cursor=${cursor}`}` })
    ).json();
    assert.equal(page.count, 5);
    seen.push(...page.runs.map((run) => run.shortId));
    cursor = page.nextCursor;
  }
  assert.deepEqual(seen, ['7f05', '7f04', '7f03', '7f02', '7f01']);
  api.finish('7f02', 'failed');
  assert.deepEqual(
    (await request({ url: `${runs}?status=failed` }))
      .json<RunListJson>()
      .runs.map((run) => run.shortId),
    ['7f02'],
  );
});

test('runs can be filtered by name and time, and deleted once finished', async () => {
  const { api, request } = testServer();
  for (const name of ['nightly', 'nightly-build', 'release']) {
    await api.submit(fakeSpec({ a: [] }, name));
    api.now += 3_600_000;
  }
  const named = async (query: string): Promise<string[]> =>
    (await request({ url: `${runs}?${query}` })).json<RunListJson>().runs.map(({ name }) => name);
  assert.deepEqual(await named('name=nightly'), ['nightly']);
  assert.deepEqual(await named('name=*ly*b*d'), ['nightly-build']);
  assert.deepEqual(await named('name=nightly*'), ['nightly-build', 'nightly']);
  assert.deepEqual(await named('name=n*nightly'), []);
  assert.deepEqual(await named('find=LY-b'), ['nightly-build']);
  assert.deepEqual(await named('find=7f03'), ['release']);
  const second = new Date(FAKE_START + 3_600_000).toISOString();
  assert.deepEqual(await named(`since=${second}`), ['release', 'nightly-build']);
  assert.equal((await request({ url: `${runs}?since=yesterday` })).statusCode, 400);
  const remove = () => request({ method: 'DELETE', url: `${runs}/latest` });
  assert.deepEqual((await remove()).json<{ code: string }>().code, 'RUN_LIVE');
  api.finish('7f03', 'succeeded');
  assert.equal(runView.runSummarySchema.parse((await remove()).json()).shortId, '7f03');
  assert.deepEqual(await named(''), ['nightly-build', 'nightly']);
});

test('counts runs by phase and groups them by pipeline', async () => {
  const { api, request } = testServer();
  for (const name of ['nightly', 'release', 'nightly']) {
    const { runId } = await api.submit(fakeSpec({ a: [] }, name));
    api.now += 60_000;
    if (name === 'nightly') api.finish(runId, 'succeeded');
  }
  for (let i = 0; i < 25; i++) await api.submit(fakeSpec({ a: [] }, 'often'));
  const list = async (query: string): Promise<RunListJson> =>
    runListSchema.parse((await request({ url: `${runs}?${query}` })).json());
  const failed = await list('phase=failed');
  assert.deepEqual([failed.count, failed.phases['queued'], failed.phases['succeeded']], [0, 26, 2]);
  const { groups = [], groupsCount, runs: none } = await list('group=name');
  assert.deepEqual([groupsCount, none], [3, []]);
  assert.deepEqual(
    groups.map(({ name, count, succeeded, succeededMs, runs: last }) => [
      name,
      count,
      succeeded,
      succeededMs,
      last.length,
    ]),
    [
      ['often', 25, 0, 0, 20],
      ['nightly', 2, 2, 120_000, 2],
      ['release', 1, 0, 0, 1],
    ],
  );
  assert.equal((await list('group=name&limit=1')).groups?.length, 1);
  assert.equal((await request({ url: `${runs}?group=name&cursor=x` })).statusCode, 400);
  assert.equal((await request({ url: `${runs}?group=size` })).statusCode, 400);
});

test('the cancel and drain endpoints accept an empty request body', async () => {
  const { api, request } = testServer();
  await api.submit(fakeSpec());
  assert.equal(
    (
      await request({
        method: 'POST',
        url: `${runs}/7f01:cancel`,
        headers: { 'content-type': 'application/json' },
        payload: '',
      })
    ).statusCode,
    200,
  );
  const again = await request({ method: 'POST', url: `${runs}/7f01:cancel` });
  assert.equal(again.statusCode, 409);
  assert.equal(again.json<{ code: string }>().code, 'RUN_FINAL');
  assert.equal(
    (await request({ method: 'POST', url: `${runs}/7f01:cancel`, payload: { why: 1 } })).statusCode,
    400,
  );
  assert.equal(
    (
      await request({ method: 'POST', url: '/api/v1/nodes/node2:drain' })
    ).json<clusterView.NodeJson>().state,
    'draining',
  );
  assert.equal(
    (
      await request({ method: 'POST', url: '/api/v1/nodes/node2:undrain' })
    ).json<clusterView.NodeJson>().state,
    'alive',
  );
});

test('the rerun endpoint is idempotent and rejects unfinished runs and invalid bodies', async () => {
  const { api, request } = testServer();
  const { runId } = await api.submit(fakeSpec());
  const post = (payload?: object, key = 'k') =>
    request({
      method: 'POST',
      url: `${runs}/7f01:rerun`,
      headers: { 'idempotency-key': key },
      ...(payload === undefined ? {} : { payload }),
    });
  assert.deepEqual(
    [(await post()).statusCode, (await post()).json<{ code: string }>().code],
    [409, 'RUN_LIVE'],
  );
  api.finish(runId, 'failed');
  const answer = await post({ failedOnly: true });
  const accepted = runView.acceptedSchema.parse(answer.json());
  assert.deepEqual(
    [answer.statusCode, answer.headers.location, accepted.duplicate],
    [202, `${runs}/${accepted.runId}`, false],
  );
  assert.equal(runView.acceptedSchema.parse((await post()).json()).duplicate, true);
  assert.equal(
    runView.runViewSchema.parse((await request({ url: `${runs}/${accepted.runId}` })).json())
      .rerunOf,
    runId,
  );
  assert.equal((await post({ failed: true }, 'l')).statusCode, 400);
});

test('responses from the pause, resume, explain, module and queue endpoints match their schemas', async () => {
  const { api, request } = testServer();
  const { runId } = await api.submit(fakeSpec());
  const post = (url: string, payload?: object) =>
    request({ method: 'POST', url, ...(payload === undefined ? {} : { payload }) });
  const paused = queue.runPausedSchema.parse(
    (await post(`${runs}/7f01:pause`, { reason: 'disk' })).json(),
  );
  assert.deepEqual(
    [paused.phase, paused.status, paused.changed, paused.paused],
    ['paused', 'running', true, { reason: 'disk', at: new Date(api.now).toISOString() }],
  );
  assert.equal((await post(`${runs}/7f01:pause`)).json<{ changed: boolean }>().changed, false);
  assert.deepEqual(
    queue.runPausedSchema.parse((await post(`${runs}/7f01:resume`)).json()).paused,
    null,
  );
  assert.equal(
    queue.queuePausedSchema.parse((await post('/api/v1/queue:pause', { reason: 'disk' })).json())
      .paused?.reason,
    'disk',
  );
  assert.equal(
    queue.queueSchema.parse((await request({ url: '/api/v1/queue' })).json()).paused?.reason,
    'disk',
  );
  assert.equal((await post('/api/v1/queue:pause', { why: 'disk' })).statusCode, 400);
  assert.deepEqual(
    queue.queuePausedSchema.parse((await post('/api/v1/queue:resume')).json()).changed,
    true,
  );
  const explained = queue.moduleExplanationSchema.parse(
    (await request({ url: `${runs}/7f01/modules/FetchData/explain` })).json(),
  );
  assert.deepEqual(
    [explained.module, explained.summary, explained.runId],
    ['FetchData', 'about to be claimed', runId],
  );
  assert.equal(
    (await request({ url: `${runs}/7f01/modules/no%2Fsuch/explain` })).json<{ code: string }>()
      .code,
    'MODULE_NOT_FOUND',
  );
  api.module(runId, 'FetchData', 'ready', { note: 'full' });
  assert.equal(
    queue.runExplanationSchema.parse((await request({ url: `${runs}/7f01/explain` })).json()).groups
      .length,
    1,
  );
  assert.deepEqual(
    clusterView.nodeWorkSchema.parse(
      (await request({ url: '/api/v1/nodes/node1/modules' })).json(),
    ),
    { count: 0, modules: [] },
  );
  assert.equal(
    runView.moduleListSchema.parse((await request({ url: `${runs}/7f01/modules` })).json()).count,
    4,
  );
  api.finish(runId, 'succeeded');
  assert.equal((await post(`${runs}/7f01:pause`)).statusCode, 409);
});

test('health checks return 503 with a reason when the node is not ready, while /livez returns 200', async () => {
  const { api, request } = testServer();
  const paths = ['/readyz', '/healthz', '/health', '/api/health', '/api/v1/health'];
  for (const url of paths) assert.deepEqual((await request({ url })).json(), { status: 'healthy' });
  api.cluster = { ...api.cluster, quorum: false };
  for (const url of paths) {
    const answer = await request({ url });
    assert.equal(answer.statusCode, 503);
    assert.deepEqual(answer.json(), {
      status: 'unhealthy',
      reason: 'no quorum: a majority of the voters is unreachable',
    });
  }
  assert.equal(
    (await request({ url: '/readyz?verbose' })).json<{ checks: unknown[] }>().checks.length,
    3,
  );
  assert.equal((await request({ url: '/livez' })).statusCode, 200);
});

test('/readyz?members=2 refuses a new node until another member has joined it', async () => {
  const { api, request } = testServer();
  const self: NodeView = { ...api.members[0]!, role: 'leader', state: 'alive' };
  const temporary = { ...self.capabilities, temporary: true } as const;
  const cases: [string, Partial<NodeView>, number][] = [
    ['a node that has not merged yet', { role: 'worker' }, 503],
    ['a lost temporary node', { role: 'worker', state: 'dead', capabilities: temporary }, 503],
    ['a standby', { role: 'standby' }, 200],
    ['a voter', { role: 'voter' }, 200],
    ['an offline node that has lost its vote', { role: 'worker', state: 'dead' }, 200],
  ];
  for (const [title, other, status] of cases) {
    api.members = [self, { ...self, self: false, ...other }];
    assert.equal((await request({ url: '/readyz?members=2' })).statusCode, status, title);
  }
  api.members = [self];
  assert.deepEqual((await request({ url: '/readyz?members=2' })).json(), {
    status: 'unhealthy',
    reason: 'the cluster has fewer than 2 members',
  });
  assert.equal((await request({ url: '/readyz' })).statusCode, 200);
  assert.equal((await request({ url: '/readyz?members=two' })).statusCode, 400);
});

test('maps node errors to HTTP statuses, and unexpected errors to a generic 500', async () => {
  const { api, request, notes } = testServer();
  const expected: { [code in ErrorCode]?: number } = {
    NO_LEADER: 503,
    NO_QUORUM: 503,
    CELL_CLOSED: 503,
    LIMIT_EXCEEDED: 429,
    KEY_EXPIRED: 409,
    REQUEST_TOO_LARGE: 413,
    PIPELINE_INVALID: 422,
  };
  for (const [code, status] of Object.entries(expected) as [ErrorCode, number][]) {
    api.failure = new SkeinError(code, 'because');
    const answer = await request({ method: 'POST', url: runs, payload: { spec: fakeSpec() } });
    assert.equal(answer.statusCode, status);
    assert.equal(answer.json<{ title: string }>().title, errorCodes[code]);
    assert.equal(answer.headers['retry-after'], status === 503 || status === 429 ? '1' : undefined);
  }
  assert.equal(notes.length, 0);
  api.failure = new Error('secret detail');
  const bug = await request({ url: runs });
  assert.equal(bug.statusCode, 500);
  assert.doesNotMatch(bug.payload, /secret detail/);
  assert.equal(notes[0]?.event, 'http-failed');
});

test('submitting arbitrary JSON returns 202 or a problem response, never 500', async () => {
  const { request } = testServer();
  const spec = fc.record({
    name: fc.oneof(fc.string(), fc.jsonValue()),
    params: fc.jsonValue(),
    env: fc.jsonValue(),
    bundles: fc.constantFrom({}, []),
    modules: fc.array(anyModule(), { maxLength: 4 }),
  });
  const body = fc.oneof(
    fc.jsonValue(),
    fc.record({ spec }),
    fc.record({ pipeline: fc.jsonValue(), params: fc.jsonValue() }),
  );
  await fc.assert(
    fc.asyncProperty(body, async (payload) => {
      const answer = await request({
        method: 'POST',
        url: runs,
        payload: JSON.stringify(payload),
        headers: { 'content-type': 'application/json' },
      });
      assert.ok([202, 400].includes(answer.statusCode), `${answer.statusCode} ${answer.payload}`);
      if (answer.statusCode === 400) parts.problemSchema.parse(answer.json());
    }),
    { numRuns: 300 },
  );
});

function anyModule(): fc.Arbitrary<object> {
  const [good] = fakeSpec().modules;
  const key = fc.constantFrom(
    'name',
    'needs',
    'action',
    'env',
    'requires',
    'timeoutMs',
    'retry',
    'effectful',
    'durationMs',
    'extra',
  );
  return fc
    .tuple(key, fc.jsonValue(), fc.string({ minLength: 1 }))
    .map(([name, value, own]) => ({ ...good, name: own, [name]: value }));
}

test('returns 400 for arbitrary text or binary bodies', async () => {
  const { request } = testServer();
  await fc.assert(
    fc.asyncProperty(
      fc.oneof(
        fc.string({ unit: 'binary' }),
        fc.uint8Array().map((bytes) => Buffer.from(bytes)),
      ),
      async (payload) => {
        const answer = await request({
          method: 'POST',
          url: runs,
          payload,
          headers: { 'content-type': 'application/json' },
        });
        assert.equal(answer.statusCode, 400);
      },
    ),
    { numRuns: 200 },
  );
});

test('the request schema accepts a valid run specification unchanged', () => {
  const checked: RunSpec = runSpecSchema.parse(fakeSpec());
  assert.deepEqual(checked, fakeSpec());
});

test('a compiled run cannot refer to paths outside the working directory', async () => {
  const { request } = testServer();
  const files = (inputs: object[], outputs: object[] = []): object => ({
    files: { inputs, outputs },
  });
  const cases: [object, RegExp][] = [
    [
      { checkpoint: { folder: '../../state', everyMs: 30_000 } },
      /checkpoint\.folder: must be a directory inside the working directory/,
    ],
    [
      { checkpoint: { folder: '/etc', everyMs: 30_000 } },
      /checkpoint\.folder: must be a directory inside the working directory/,
    ],
    [files([{ variable: '../../x', param: 'p' }]), /inputs\[0\].*letters, digits and _/],
    [files([{ variable: '..', module: 0, output: 'o' }]), /inputs\[0\].*letters, digits and _/],
    [
      files([], [{ name: '../o', pattern: 'x' }]),
      /outputs\[0\]\.name: must consist of letters, digits, _ and -/,
    ],
  ];
  for (const [more, says] of cases) {
    const spec = fakeSpec({ a: [] });
    const answer = await request({
      method: 'POST',
      url: runs,
      payload: { spec: { ...spec, modules: [{ ...spec.modules[0]!, ...more }] } },
    });
    assert.equal(answer.statusCode, 400);
    assert.match(
      JSON.stringify(answer.json<{ problems: unknown }>().problems).replaceAll(
        /","message":"/g,
        ': ',
      ),
      says,
    );
  }
});

test('registering a route without OpenAPI documentation throws an error', () => {
  const { app } = testServer();
  assert.throws(
    () => app.get('/api/v1/news', () => 'none'),
    /GET \/api\/v1\/news declares no operation/,
  );
});

test('building the OpenAPI document does not block the event loop', async () => {
  const { request } = testServer();
  await request({ url: '/livez' });
  let turns = 0;
  let next = setImmediate(function count() {
    turns += 1;
    next = setImmediate(count);
  });
  const response = await request({ url: '/api/v1/openapi.json' }).finally(() =>
    clearImmediate(next),
  );
  assert.ok(
    turns >= Object.keys(response.json<{ paths: object }>().paths).length,
    `${turns} turns`,
  );
});

test('the OpenAPI document lists every route and has no broken references', async () => {
  const { request } = testServer();
  const document = (await request({ url: '/api/v1/openapi.json' })).json<{
    paths: Record<string, Record<string, unknown>>;
    components: { schemas: Record<string, unknown> };
  }>();
  for (const [, name = ''] of JSON.stringify(document).matchAll(
    /"#\/components\/schemas\/([^"]+)"/g,
  ))
    assert.ok(name in document.components.schemas, name);
  const holds = (name: string, within: readonly string[]): void => {
    assert.ok(!within.includes(name), `${name} is a part of itself: ${within.join(', ')}`);
    const text = JSON.stringify(document.components.schemas[name]);
    for (const [, part = ''] of text.matchAll(/"#\/components\/schemas\/([^"]+)"/g))
      holds(part, [...within, name]);
  };
  for (const name of Object.keys(document.components.schemas)) holds(name, []);
  for (const [path, methods] of Object.entries(document.paths)) {
    for (const [method, operation] of Object.entries(methods)) {
      const { parameters = [] } = operation as {
        parameters?: readonly { in: string; example?: string }[];
      };
      const own = parameters.filter((parameter) => parameter.in === 'path');
      assert.ok(
        own.every(({ example = '' }) => example !== ''),
        `${method} ${path}: each parameter has an example`,
      );
      const url = path
        .replace('{run}', 'zzz')
        .replace('{module}', 'a')
        .replace('{node}', 'node1')
        .replace('{cid}', 'zzz');
      if (path === '/api/v1/events') continue;
      const { statusCode, body } = await request({ method: method.toUpperCase(), url });
      assert.ok(
        statusCode !== 405 && !/No such route|must end with one of these actions/.test(body),
        `${method} ${path}: ${statusCode}`,
      );
    }
  }
});
