/** Calls every route with every role, and compares the outcome with the list below. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { accessCluster, createToken, OWNER } from './access-cluster.ts';

/**
 * The routes that each role adds. This list is written by hand and not derived from the
 * declarations. A route that it does not name must be refused to everybody but an admin.
 */
const granted = {
  anyone: `
    GET /livez /readyz /healthz /health /api/health ~/health /client/skein.py
    POST ~/session`,
  viewer: `
    GET ~/runs ~/runs/{run} ~/runs/{run}/table ~/runs/{run}/explain ~/runs/{run}/progress
    GET ~/runs/{run}/artifacts ~/runs/{run}/files ~/runs/{run}/spec ~/runs/{run}/pipeline ~/runs/{run}/log
    GET ~/runs/{run}/results ~/runs/{run}/events ~/runs/{run}/modules ~/runs/{run}/modules/{module}
    GET ~/runs/{run}/modules/{module}/executions ~/runs/{run}/modules/{module}/explain
    GET ~/runs/{run}/modules/{module}/spec ~/runs/{run}/modules/{module}/log
    GET ~/runs/{run}/modules/{module}/log/hits ~/events ~/queue ~/queue/explain ~/queue/placement
    GET ~/runs/{run}/modules/{module}/log/outline ~/queue/runs ~/queue/tasks
    GET ~/runs/{run}/modules/{module}/reproduction ~/runs/{run}/delivery
    GET ~/status ~/activity ~/nodes /api/workers ~/nodes/{node} ~/nodes/{node}/modules
    GET ~/nodes/{node}/history ~/nodes/{node}/loss ~/receivers
    GET ~/blobs ~/blobs/{cid} ~/blobs/{cid}/content ~/blobs/{cid}/files ~/caches
    GET ~/triggers ~/triggers/{trigger} ~/triggers/{trigger}/pipeline
    GET ~/triggers/{trigger}/times ~/triggers/{trigger}/backfills ~/history
    GET ~/tables ~/tables/{table} ~/tables/{table}/{key} ~/openapi.json /metrics
    GET ~/workers ~/workers/{worker}
    GET /jobs /nodes /api/distributed/workers /api/distributed/queue/stats
    GET /api/distributed/health /api/distributed/execute/{run}
    GET ~/retention ~/retention/kept ~/cluster/fence-timeout ~/cluster/disk-usage
    GET ~/session
    POST ~/blobs:read ~/blobs/{cid}:fetch ~/session:link`,
  worker: `
    POST ~/workers ~/nodes ~/workers/{worker}/heartbeat ~/nodes/{worker}/heartbeat ~/claims
    POST ~/claims/{claim}:progress ~/claims/{claim}:complete ~/claims/{claim}:fail
    GET ~/claims/{claim}/inputs/{path}
    PUT ~/claims/{claim}/outputs/{path}
    GET /jobs/next
    POST /nodes/register /nodes/{worker}/heartbeat /results
    POST /api/distributed/workers/register /api/distributed/workers/{worker}/heartbeat
    DELETE ~/workers/{worker} /api/distributed/workers/{worker}`,
  runner: `
    POST ~/runs/{run}/modules/{module}:approve ~/runs/{run}/modules/{module}:reject
    POST ~/runs/{run}/events/{event}:signal
    POST ~/runs ~/runs:preview ~/pipelines:check ~/runs/{run}:cancel ~/runs/{run}:pause ~/runs/{run}:resume
    POST ~/runs/{run}:rerun ~/blobs ~/blobs:pack ~/blobs:list ~/blobs:missing
    POST ~/triggers ~/triggers/{trigger}:pause ~/triggers/{trigger}:resume ~/triggers/{trigger}:run
    POST ~/runs:batch ~/triggers/{trigger}:batch
    POST /jobs /api/distributed/execute ~/triggers:compile ~/triggers:follow
    POST ~/triggers/{trigger}/backfills ~/triggers/{trigger}/backfills:cancel ~/triggers/{trigger}:dismiss
    DELETE ~/triggers/{trigger}
    POST ~/runs/{run}:keep ~/runs/{run}:release
    POST ~/uploads:report ~/blobs:capacity ~/runs/{run}:confirm ~/shares:list ~/nodes:probe
    GET ~/uploads/{upload} ~/secrets`,
};

/** The routes that each right of a scope adds to those of a viewer. */
const scoped = {
  start: 'POST ~/triggers/{trigger}:run ~/triggers/{trigger}:batch',
  approve: 'POST ~/runs/{run}/modules/{module}:approve ~/runs/{run}/modules/{module}:reject',
};

function routesOf(...lists: readonly string[]): string[] {
  return lists
    .flatMap((list) => list.trim().split('\n'))
    .flatMap((row) => {
      const [method, ...paths] = row.trim().replaceAll('~', '/api/v1').split(' ');
      return paths.map((path) => `${method} ${path}`);
    })
    .sort();
}

test('each role and each limited token can call exactly the routes it is authorised for', async () => {
  const { servers } = accessCluster('roles', 1);
  const call = servers[0]!;
  const document = await call(OWNER, 'GET /api/v1/openapi.json');
  const all = Object.entries(document.json<{ paths: Record<string, object> }>().paths)
    .flatMap(([path, item]) => Object.keys(item).map((method) => `${method.toUpperCase()} ${path}`))
    // No role is enough for a webhook, which needs a signature (test/e2e/automation/webhooks.e2e.ts).
    .filter((route) => route !== 'POST /hooks/{trigger}')
    .sort();
  const expected = {
    nobody: routesOf(granted.anyone),
    worker: routesOf(granted.anyone, granted.worker),
    viewer: routesOf(granted.anyone, granted.viewer),
    runner: routesOf(granted.anyone, granted.viewer, granted.runner),
    admin: all,
  };
  const reading = [granted.anyone, granted.viewer];
  const expiresAt = new Date(Date.now() + 3_600_000).toISOString();
  const limited: [role: string, limits: object, routes: string[]][] = [
    ['runner', { start: ['x'], params: ['x'] }, routesOf(...reading, scoped.start)],
    ['runner', { approve: ['x'] }, routesOf(...reading, scoped.approve)],
    ['runner', { start: ['x'], approve: ['x'] }, routesOf(...reading, ...Object.values(scoped))],
    ['runner', { expiresAt, requestsPerMinute: 1000 }, expected.runner],
  ];
  const unlimited = Object.entries(expected).map(([role, routes]) => [role, {}, routes] as const);
  for (const [at, [role, limits, routes]] of [...unlimited, ...limited].entries()) {
    const token = role === 'nobody' ? '' : await createToken(call, `t${at}`, role, limits);
    const allowed: string[] = [];
    for (const route of all) {
      // The invalid query and body stop most requests right after the guard.
      const url = `${route.replaceAll(/\{\w+\}/g, 'x')}?after=invalid`;
      const { statusCode } = await call(token, url, {
        headers: { 'content-type': 'application/json' },
        ...(route.startsWith('GET') ? {} : { payload: '{' }),
      });
      if (statusCode !== (role === 'nobody' ? 401 : 403)) allowed.push(route);
    }
    assert.deepEqual(allowed, routes, `${role} ${JSON.stringify(limits)}`);
  }
});

test('escaping or repeating the action in a URL cannot bypass the role check', async () => {
  const { servers } = accessCluster('verbs', 1);
  const call = servers[0]!;
  const viewer = await createToken(call, 'eve', 'viewer');
  for (const path of ['blobs/x:fetch:pin', 'blobs/x%3Apin', 'blobs/x:p%69n', 'queue:pause?:read'])
    assert.equal((await call(viewer, `POST /api/v1/${path}`)).statusCode, 403, path);
  assert.equal((await call(viewer, 'HEAD /api/v1/tokens')).statusCode, 403);
});
