/** A change and its audit entry commit together, on a simulated cluster. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { Cluster } from '../../../sim/cluster.ts';
import { pairOf, partition, TWO_NODES } from '../../../sim/scenarios/apart.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';
import { leaderOf, steadyCluster } from '../../../sim/scenarios/steady.ts';
import type { SimNode } from '../../../sim/sim-node.ts';
import { splitName } from '../../../src/api/target.ts';
import { summaryModule } from '../../../src/core/cell/spec/summary-spec.ts';
import type { ModuleSpec } from '../../../src/core/cell/spec/types.ts';
import { auditEntries } from '../../../src/core/cell/state/audit.ts';
import { auditSentence, isAuditAction } from '../../../src/core/text/audit.ts';
import type { AuditJson } from '../../../src/http/routes/access.ts';
import { actionOf, isAudited } from '../../../src/http/auth/audit-hook.ts';
import { operations } from '../../../src/http/operations.ts';
import { follower } from '../../../src/features/repositories/io/follow.ts';
import { ClusterAccess } from '../../../src/runtime/client/cluster-access.ts';
import { createNodeApi } from '../../../src/runtime/node-api.ts';
import { within } from '../../runtime/within.ts';
import { createToken, nodeServer, OWNER, serve } from './access-cluster.ts';
import { jobSpec } from '../../../sim/workload/job-spec.ts';

/** The audited operations that are not one write to the log. docs/reference/cli/audit.md lists them. */
const AUDITED_FIRST = [
  'DELETE /api/v1/blobs/{cid}',
  'POST /api/v1/blobs/{cid}:pin',
  'POST /api/v1/blobs/{cid}:unpin',
  'POST /api/v1/blobs/{cid}:verify',
  'POST /api/v1/blobs:gc',
  'POST /api/v1/caches:remove',
  'POST /api/v1/cluster:backup',
  'POST /api/v1/cluster:gc',
  'POST /api/v1/cluster:recover',
  'POST /api/v1/cluster:vouch',
  'POST /api/v1/key:rotate',
  'POST /api/v1/node:join',
  'POST /api/v1/node:stop',
  'POST /api/v1/nodes/{node}:wake',
  'POST /api/v1/receivers/{receiver}:test',
];

const keyed = (key: string) => ({ headers: { 'idempotency-key': key } });

function specOf(...modules: ModuleSpec[]) {
  return { name: 'p', params: {}, env: {}, bundles: {}, modules };
}

function waitFor(name: string, kind: 'approval' | 'event'): ModuleSpec {
  const wait = { kind, event: kind === 'event' ? name : '', durationMs: 0, message: '' };
  return { ...summaryModule(name, []), action: { type: 'run', command: 'true' }, wait };
}

function entriesOf(node: SimNode): string[] {
  return auditEntries(node.replica!.state.audit).map(({ action, target }) =>
    `${action} ${target}`.trim(),
  );
}

/** Serves a node that loses every entry which does not travel with its write. */
function serveWithoutFollowUp(cluster: Cluster, node: SimNode) {
  const clusterAccess = new ClusterAccess(node.runtime!);
  clusterAccess.record = async () => undefined;
  const follow = follower({
    triggers: createNodeApi(node.runtime!).triggers,
    repositories: {
      list: async () => ({ defaultBranch: '', refs: [], pullRequests: [] }),
      prepare: () => assert.fail('the repository is empty'),
    },
    cluster: { nodes: async () => [], findTools: async () => [] },
    secrets: { limitOf: async () => undefined },
    secretOf: async () => '',
    urls: () => ({}),
  });
  return serve(cluster, node, { clusterAccess, follow });
}

test('every audited route commits its entry together with its write [full]', async () => {
  const scene = new Scene({ seed: 'audited-routes', mutants: new Set() }, TWO_NODES);
  scene.form();
  scene.run(1000);
  const { cluster } = scene;
  const [first, second] = pairOf(scene);
  const call = serveWithoutFollowUp(cluster, second);
  const tested = new Set<string>();
  /** @param route An operation's name, with `{NAME=VALUE}` for each parameter. */
  const check = async (route: string, entry: string | RegExp, payload?: object): Promise<void> => {
    const before = entriesOf(second).length;
    const url = route.replaceAll(/\{\w+=([^}]*)\}/g, '$1');
    const { statusCode, body } = await call(OWNER, url, { ...(payload && { payload }) });
    assert.ok(statusCode < 300, `${url}: ${body}`);
    cluster.run(300);
    const added = entriesOf(second).slice(before);
    if (typeof entry === 'string') assert.deepEqual(added, [entry], url);
    else assert.match(added.join(), entry, url);
    tested.add(route.replaceAll(/=[^}]*\}/g, '}'));
  };

  const waits = [waitFor('yes', 'approval'), waitFor('go', 'event'), waitFor('no', 'approval')];
  const submit = async (): Promise<string> => {
    const submitted = createNodeApi(second.runtime!).submit(specOf(...waits));
    const { runId } = await within(cluster, submitted);
    cluster.run(1000);
    return runId;
  };
  const run = '/api/v1/runs/{run=latest}';
  let id = await submit();
  await check(`POST ${run}:pause`, `runs.pause ${id}`);
  await check(`POST ${run}:resume`, `runs.resume ${id}`);
  await check(`POST ${run}/modules/{module=yes}:approve`, `runs.approve ${id}`);
  await check(`POST ${run}/events/{event=go}:signal`, `runs.signal ${id}`);
  await check(`POST ${run}/modules/{module=no}:reject`, `runs.reject ${id}`);
  id = await submit();
  await check('POST /api/v1/runs:cancel', `runs.cancel ${id}`, { runs: ['latest'] });
  id = await submit();
  const { selection } = (await call(OWNER, 'GET /api/v1/runs?consistency=strong')).json<{
    selection: string;
  }>();
  await check('POST /api/v1/runs:cancel', 'runs.cancel 1 run', { runs: [id], selection });
  id = await submit();
  await check(`POST ${run}:cancel`, `runs.cancel ${id}`);
  await check(`POST ${run}:keep`, `runs.keep ${id}`);
  await check(`POST ${run}:release`, `runs.release ${id}`);
  await check(`DELETE ${run}`, `runs.delete ${id}`);

  const trigger = '/api/v1/triggers/{trigger=t}';
  const schedule = [{ cron: '0 3 * * *', timezone: 'UTC' }];
  const on = { schedule, overlap: 'default', catchUpMs: 0 };
  const from = new Date(second.replica!.state.now - 2 * 86_400_000).toISOString();
  await check('POST /api/v1/triggers', 'triggers.add t', { name: 't', spec: specOf(...waits), on });
  for (const verb of ['pause', 'resume', 'dismiss'])
    await check(`POST ${trigger}:${verb}`, `triggers.${verb} t`);
  await check(`POST ${trigger}/backfills`, 'triggers.backfill t', { from, includeUnknown: true });
  await check(`POST ${trigger}/backfills:cancel`, 'triggers.cancelBackfill t');
  await check(`DELETE ${trigger}`, 'triggers.remove t');
  // The leader lists the repository too, and needs no answer.
  cluster.repositories = () => ({ list: () => () => undefined, prepare: () => () => undefined });
  await check('POST /api/v1/triggers:follow', 'triggers.add app', { url: '/app.git', pollMs: 0 });

  for (const verb of ['pause', 'resume']) {
    await check(`POST /api/v1/queue:${verb}`, `queue.${verb}`);
    await check(`POST /api/distributed/queue/${verb}`, `queue.${verb}`);
  }
  await within(cluster, createNodeApi(second.runtime!).submit(jobSpec({ delay: '1d' })));
  for (const verb of ['pause', 'resume', 'cancel'])
    await check(`POST /api/v1/queue/tasks/{task=job}:${verb}`, `queue.tasks.${verb} job`);
  await check('PUT /api/v1/queue/placement', 'queue.placement.put', { policy: 'packed' });
  await check('PUT /api/v1/cluster/fence-timeout', 'cluster.fence-timeout.put', {
    timeoutMs: 30_000,
  });
  await check('PUT /api/v1/retention', 'retention.put', { keepLast: 5 });
  const row = '/api/v1/tables/{table=pauses}/{key=queue}';
  await check(`PUT ${row}`, 'tables.put pauses/queue', { value: { reason: '' } });
  await check(`DELETE ${row}`, 'tables.delete pauses/queue');
  const receiver = { name: 'ops', url: 'https://example.invalid/', on: ['success'] };
  await check('POST /api/v1/receivers', 'receivers.add ops', receiver);
  await check('DELETE /api/v1/receivers/{receiver=ops}', 'receivers.delete ops');
  await check('POST /api/v1/tokens', 'tokens.create ci', { name: 'ci', role: 'viewer' });
  await check('DELETE /api/v1/tokens/{token=ci}', 'tokens.revoke ci');
  await check('PUT /api/v1/secrets/{secret=A}', 'secrets.set A', { value: 'A=1' });
  await check('PUT /api/v1/secrets/{secret=A}/limit', 'secrets.limit A', { triggers: ['t'] });
  await check('DELETE /api/v1/secrets/{secret=A}', 'secrets.remove A');

  await check('POST /api/v1/workers', 'workers.register v', { workerId: 'v' });
  await check('POST /api/v1/nodes', 'workers.register w', { workerId: 'w' });
  await check('POST /nodes/register', /^workers\.register [\da-f-]{36}$/, {});
  const worker = { workerId: 'x', hostname: 'x', capabilities: [], maxConcurrency: 1 };
  await check('POST /api/distributed/workers/register', 'workers.register x', worker);
  await check('DELETE /api/v1/workers/{worker=v}', 'workers.remove v');
  await check('DELETE /api/distributed/workers/{worker=x}', 'workers.remove x');

  for (const verb of ['drain', 'undrain'])
    await check(`POST /api/v1/nodes/{node=${first.id}}:${verb}`, `nodes.${verb} ${first.name}`);
  partition(scene, second);
  cluster.run(30_000);
  for (const verb of ['vouch', 'remove'])
    await check(`POST /api/v1/nodes/{node=${first.name}}:${verb}`, `nodes.${verb} ${first.name}`);

  // If this fails for a new route, pass `call.write` on to its write, and check the route above.
  const untested = operations
    .filter((operation) => isAudited({ ...splitName(operation.name), operation }))
    .filter(({ name }) => !tested.has(name));
  assert.deepEqual(untested.map(({ name }) => name).sort(), AUDITED_FIRST);
  assert.ok(untested.every(({ isAuditedFirst }) => isAuditedFirst));
});

test('a change has one entry if its node crashes before the reply, and the client resends it', async () => {
  const cluster = steadyCluster({ seed: 'audit-crash', nodes: 3 });
  const leader = leaderOf(cluster);
  const [lost, other] = cluster.nodes.filter((node) => node !== leader) as [SimNode, SimNode];
  const url = '/api/v1/queue:pause';
  const headers = { authorization: `Bearer ${OWNER}`, ...keyed('k').headers };
  void nodeServer(lost).request({ method: 'POST', url, headers }).then(Object);
  const isPaused = (): boolean => leader.replica!.state.queuePaused !== null;
  while (!isPaused()) {
    await new Promise(setImmediate);
    cluster.runUntil(isPaused, 5, 0.01);
  }
  cluster.crashNode(lost, 'power');
  assert.deepEqual(entriesOf(leader), ['queue.pause']);

  // The owner of another node has another name, and still makes no second entry.
  assert.equal((await serve(cluster, other)(OWNER, `POST ${url}`, keyed('k'))).statusCode, 200);
  cluster.run(5000);
  assert.deepEqual(entriesOf(leader), ['queue.pause']);
});

test('a write that the reducer refuses has no entry', async () => {
  const cluster = steadyCluster({ seed: 'audit-refused', nodes: 1 });
  const node = leaderOf(cluster);
  const call = serve(cluster, node);
  await createToken(call, 'ci', 'viewer');
  const payload = { name: 'ci', role: 'admin' };
  assert.equal((await call(OWNER, 'POST /api/v1/tokens', { payload })).statusCode, 409);
  assert.deepEqual(entriesOf(node), ['tokens.create ci']);
});

test('a request key that the cell has forgotten makes a second change with its own entry', async () => {
  const cluster = steadyCluster({ seed: 'audit-forgotten', nodes: 1 });
  const node = leaderOf(cluster);
  const call = serve(cluster, node);
  for (let round = 0; round < 2; round++) {
    await call(OWNER, 'POST /api/v1/queue:pause', keyed('k'));
    node.replica!.state.writes.clear();
  }
  assert.deepEqual(entriesOf(node), ['queue.pause', 'queue.pause']);
});

test('every audited route has a sentence in src/core/text/audit.ts', () => {
  const declared = operations.map((operation) => ({ ...splitName(operation.name), operation }));
  const actions = declared.filter(isAudited).map(actionOf);
  assert.deepEqual(
    actions.filter((action) => !isAuditAction(action)),
    [],
  );
});

/** Starts a run that waits, and returns a reader of the sentences in which its ID is `ID`. */
async function auditedRunOn(cluster: Cluster) {
  const node = leaderOf(cluster);
  const call = serve(cluster, node);
  const post = (path: string, payload: object = {}) =>
    call(OWNER, `POST /api/v1/${path}`, { payload });
  const spec = specOf(waitFor('yes', 'approval'), waitFor('go', 'event'));
  const { runId } = (await post('runs', { spec })).json<{ runId: string }>();
  const [shortId] = runId.split('-');
  cluster.run(1000);
  const entries = async () =>
    (await call(OWNER, 'GET /api/v1/audit')).json<AuditJson>().entries.toReversed();
  const sentences = async () =>
    (await entries()).map((entry) => auditSentence(entry).replace(`run ${shortId}`, 'run ID'));
  return { node, call, post, spec, entries, sentences };
}

test('entries keep names and reasons after their targets are deleted', async () => {
  const cluster = steadyCluster({ seed: 'audit-names', nodes: 1 });
  const { call, post, spec, entries, sentences } = await auditedRunOn(cluster);
  await post('runs/latest/modules/yes:approve');
  await post('runs/latest:pause', { reason: 'disk swap' });
  await post('runs/latest:cancel', { reason: 'x'.repeat(300) });
  await call(OWNER, 'DELETE /api/v1/runs/latest');
  assert.ok((await entries()).every(({ runDeleted }) => runDeleted));
  const on = { schedule: [], overlap: 'default', catchUpMs: 0 };
  const { id } = (await post('triggers', { name: 'nightly', spec, on })).json<{ id: string }>();
  await post(`triggers/${id}:pause`, { reason: 'holiday' });
  await call(OWNER, `DELETE /api/v1/triggers/${id}`);
  await post('queue:pause', { reason: 'power cut' });
  assert.deepEqual(await sentences(), [
    'started run ID (p)',
    'approved module yes of run ID (p)',
    'paused run ID (p): disk swap',
    `cancelled run ID (p): ${'x'.repeat(199)}…`,
    'deleted run ID (p)',
    'saved trigger nightly',
    'paused trigger nightly: holiday',
    'removed trigger nightly',
    'paused the queue: power cut',
  ]);
});

test('sentences cover attempts, exec runs, unknown actions and entries without names', () => {
  const target = `ad5d-${'0'.repeat(32)}`;
  for (const [entry, sentence] of [
    [{ action: 'key.rotate.failed' }, 'failed to rotate the cluster key'],
    [{ action: 'node.stop.started' }, 'started to stop node desk'],
    [{ action: 'runs.cancel', target }, 'cancelled run ad5d'],
    [
      { action: 'runs.keep', target, name: 'exec', command: 'gzip {}' },
      'kept run ad5d (exec: gzip {})',
    ],
    [{ action: 'runs.signal', target, wait: '{target} $&' }, 'sent event {target} $& to run ad5d'],
    [{ action: 'lamps.dim', target: 'hall' }, 'performed lamps.dim on hall'],
  ] as const)
    assert.equal(auditSentence({ target: '', node: 'desk', ...entry }), sentence);
});
