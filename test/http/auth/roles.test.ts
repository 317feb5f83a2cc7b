/** Calls every operation as each kind of caller, and compares the outcome with the manual's table. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import test from 'node:test';
import { waitModule } from '../../../sim/workload/waits.ts';
import { operations } from '../../../src/http/operations.ts';
import { accessCluster, createToken, OWNER, serve, type Call } from './access-cluster.ts';

interface Row {
  readonly patterns: readonly string[];
  readonly callers: readonly string[];
}

interface Caller {
  readonly call: Call;
  readonly token?: string;
  readonly cookie?: string;
  /** The words by which the table names it. An admin has none, because it may call everything. */
  readonly words?: readonly string[];
}

function rowsOfManual(): Row[] {
  const page = readFileSync(
    new URL('../../../docs/behaviour/security.md', import.meta.url),
    'utf8',
  );
  const section = /## Who can call which route[^]*?\n## /.exec(page)![0];
  return Array.from(section.matchAll(/^\| (`.*) \| (.*) \|$/gm), ([, routes, callers]) => ({
    patterns: Array.from(routes!.matchAll(/`(.+?)`/g), ([, pattern]) => pattern!),
    callers: callers!.split(', '),
  }));
}

function matches(pattern: string, operation: string): boolean {
  const expression = pattern.replaceAll('.', String.raw`\.`).replaceAll('*', '.*');
  return new RegExp(`^${expression}$`).test(operation.replace(' /api/v1/', ' '));
}

/** Adds a trigger, and returns the ID of a run of it. */
async function startTrigger(call: Call, name: string): Promise<string> {
  const spec = { name, params: {}, env: {}, bundles: {}, modules: [waitModule('x', [], {})] };
  await call(OWNER, 'POST /api/v1/triggers', { payload: { name, spec } });
  const started = await call(OWNER, `POST /api/v1/triggers/${name}:run`, { payload: {} });
  return started.json<{ runId: string }>().runId;
}

async function isAdmitted(
  { call, token = '', cookie }: Caller,
  operation: string,
  params: Readonly<Record<string, string>>,
): Promise<boolean> {
  // The invalid query and body stop most requests right after the checks of access.
  const route = operation.replaceAll(/\{(\w+)\}/g, (_all, name: string) => params[name] ?? 'x');
  const { statusCode, body } = await call(token, `${route}?after=invalid`, {
    headers: { 'content-type': 'application/json', ...(cookie && { cookie }) },
    ...(operation.startsWith('GET') ? {} : { payload: '{' }),
  });
  const isHidden = statusCode === 404 && body.includes('RUN_NOT_FOUND');
  return statusCode !== 401 && statusCode !== 403 && !isHidden;
}

test('each kind of caller can call exactly the routes that the security model grants it', async () => {
  const { cluster, servers } = accessCluster('roles', 1);
  const call = servers[0]!;
  const own = { trigger: 'own', run: await startTrigger(call, 'own') };
  const other = { trigger: 'other', run: await startTrigger(call, 'other') };
  let tokens = 0;
  const withToken = async (words: string[], role: string, limits?: object): Promise<Caller> => ({
    call,
    token: await createToken(call, `t${tokens++}`, role, limits),
    ...(role !== 'admin' && { words }),
  });
  const inBrowser = async ({ token, ...caller }: Caller): Promise<Caller> => {
    const { headers } = await call('', 'POST /api/v1/session', { payload: { token } });
    return { ...caller, cookie: String(headers['set-cookie']).split(';')[0]! };
  };
  const localSockets = Object.assign(new WeakSet(), { has: () => true });
  const expiresAt = new Date(Date.now() + 3_600_000).toISOString();
  const callers: Record<string, Caller> = {
    socket: { call: serve(cluster, cluster.nodes[0]!, { localSockets }) },
    'http.token': { call, token: OWNER },
    admin: await withToken([], 'admin'),
    visitor: { call, words: [] },
    viewer: await withToken(['viewer'], 'viewer'),
    'viewer in a browser': await inBrowser(await withToken(['viewer'], 'viewer')),
    runner: await withToken(['runner'], 'runner'),
    'limited runner': await withToken(['runner'], 'runner', { expiresAt, requestsPerMinute: 9999 }),
    worker: await withToken(['worker'], 'worker'),
    metrics: await withToken(['metrics'], 'metrics'),
    start: await withToken(['scope', 'start'], 'runner', { start: ['own'], params: ['x'] }),
    approve: await withToken(['scope', 'approve'], 'runner', { approve: ['own'] }),
    'scope in a browser': await inBrowser(
      await withToken(['scope', 'start', 'approve'], 'runner', {
        start: ['own'],
        approve: ['own'],
      }),
    ),
  };
  const rows = rowsOfManual();
  const unused = new Set(rows.flatMap(({ patterns }) => patterns));
  const wrong: string[] = [];
  for (const { name } of operations) {
    const row = rows.find(({ patterns }) => patterns.some((one) => matches(one, name)))!;
    for (const pattern of row.patterns) if (matches(pattern, name)) unused.delete(pattern);
    for (const [kind, caller] of Object.entries(callers))
      for (const params of name.startsWith('GET') && name.includes('{') ? [own, other] : [own]) {
        const isGranted =
          caller.words === undefined
            ? !row.callers.includes('only with a signature')
            : ['anyone', ...caller.words].some(
                (word) =>
                  row.callers.includes(word) ||
                  (params === own && row.callers.includes(`${word} (its own)`)),
              );
        if ((await isAdmitted(caller, name, params)) !== isGranted)
          wrong.push(
            `${kind} is ${isGranted ? 'refused' : 'admitted to'} ${name} (${params.trigger})`,
          );
      }
  }
  assert.deepEqual(wrong, []);
  assert.deepEqual([...unused], []);
});

test('escaping or repeating the action in a URL cannot bypass the role check', async () => {
  const { servers } = accessCluster('verbs', 1);
  const call = servers[0]!;
  const viewer = await createToken(call, 'eve', 'viewer');
  for (const path of ['blobs/x:fetch:pin', 'blobs/x%3Apin', 'blobs/x:p%69n', 'queue:pause?:read'])
    assert.equal((await call(viewer, `POST /api/v1/${path}`)).statusCode, 403, path);
  assert.equal((await call(viewer, 'HEAD /api/v1/tokens')).statusCode, 403);
});
