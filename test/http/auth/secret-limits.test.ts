/** Secrets that are limited to triggers, over HTTP and the library, on a simulated cluster. */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import test from 'node:test';
import { chain } from '../../../sim/scenarios/apart.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';
import { leaderOf } from '../../../sim/scenarios/steady.ts';
import { jobSpec } from '../../../sim/workload/job-spec.ts';
import { limitOf, withLimit } from '../../../src/core/cell/secrets/limits.ts';
import { ownTools, SECRETS_TOOL } from '../../../src/core/cell/spec/builtin-tools.ts';
import type { ModuleSpec, RunSpec } from '../../../src/core/cell/spec/types.ts';
import { findRun } from '../../../src/core/cell/state/accessors.ts';
import { submitterOf } from '../../../src/core/cell/submitter.ts';
import { encodeValue } from '../../../src/core/cell/tables/values.ts';
import { SkeinError } from '../../../src/errors.ts';
import type { Execution } from '../../../src/ports/executor.ts';
import { createNodeApi } from '../../../src/runtime/node-api.ts';
import { listedTarget } from '../../../src/features/notifications/runtime/attempt.ts';
import { triggerSecret } from '../../../src/runtime/secrets/trigger-secrets.ts';
import { within } from '../../runtime/within.ts';
import { createToken, OWNER, serve } from './access-cluster.ts';

const LIMITED = /the secret KEY is limited to the trigger deploy/;
const ADDRESS = 'https://example.invalid/${{ secrets.KEY }}';

function specOf(module: Partial<ModuleSpec> = {}, more: Partial<RunSpec> = {}): RunSpec {
  const modules = [{ ...chain(10)[0]!, ...module }];
  return { name: 'p', params: {}, env: {}, bundles: {}, modules, ...more };
}

const uses = specOf({ secrets: ['KEY'] });

/** Returns a cluster whose secret KEY is limited to the trigger `deploy`, which does not exist yet. */
async function stage(tools = ownTools) {
  const scene = new Scene(
    { seed: 'secret-limits', mutants: new Set() },
    { nodes: 1, capabilities: { tools } },
  );
  scene.form();
  scene.run(2000);
  const { cluster } = scene;
  const node = leaderOf(cluster);
  const call = serve(cluster, node);
  const api = createNodeApi(node.runtime!);
  const { state } = node.replica!;
  const executions: Execution[] = [];
  const { onExecution } = cluster.ledger;
  cluster.ledger.onExecution = (execution, at) => {
    onExecution?.(execution, at);
    executions.push(execution);
  };
  const finished = async (submitted: Promise<{ readonly runId: string }>): Promise<string> => {
    const { runId } = await within(cluster, submitted);
    cluster.run(1000);
    return runId;
  };
  const runner = await createToken(call, 'ci', 'runner');
  const payload = { value: 'KEY=1', triggers: ['deploy'] };
  assert.equal((await call(OWNER, 'PUT /api/v1/secrets/KEY', { payload })).statusCode, 200);
  return {
    cluster,
    node,
    call,
    api,
    state,
    executions,
    runner,
    finished,
    add: (token: string, name: string, spec: RunSpec, more: object = {}) =>
      call(token, 'POST /api/v1/triggers', { payload: { name, spec, ...more } }),
    start: async (name: string): Promise<string> => {
      const response = await call(runner, `POST /api/v1/triggers/${name}:run`);
      assert.equal(response.statusCode, 202, response.body);
      cluster.run(1000);
      return response.json<{ runId: string }>().runId;
    },
  };
}

test('a runner can start the trigger of a limited secret, but can neither change nor imitate it', async () => {
  const { cluster, call, api, state, executions, runner, finished, add, start } = await stage();
  assert.equal((await add(runner, 'deploy', uses)).statusCode, 403);
  assert.equal((await add(OWNER, 'deploy', uses)).statusCode, 200);
  for (const route of ['POST ~:pause', 'POST ~:resume', 'DELETE ~']) {
    const { body } = await call(runner, route.replace('~', '/api/v1/triggers/deploy'));
    assert.match(body, /"status":403.*only an admin may change trigger deploy/, route);
  }
  const runId = await start('deploy');
  assert.deepEqual(executions.at(-1)!.secrets, [{ name: 'KEY', value: 'KEY=1' }]);

  const { trigger, occasion } = findRun(state, runId)!.spec;
  const claimed = { ...uses, trigger: trigger!, occasion: occasion! };
  const notify = [{ url: ADDRESS, format: 'json', on: ['success'] }] as const;
  for (const spec of [
    uses,
    claimed,
    { ...claimed, resumes: { run: runId, modules: [] } },
    specOf({ secrets: ['KEY'], variableSecrets: ['KEY'] }),
    specOf({}, { notify }),
  ])
    await assert.rejects(finished(api.submit(spec)), LIMITED);
  for (const token of [runner, OWNER]) {
    assert.match((await add(token, 'other', uses)).body, LIMITED);
    assert.match((await add(token, 'other', specOf(), { sourceSecret: 'KEY' })).body, LIMITED);
  }
  await call(OWNER, 'DELETE /api/v1/triggers/deploy');
  assert.equal((await add(runner, 'deploy', uses)).statusCode, 403);
  assert.equal(cluster.violation, undefined);
});

test('a rerun gets a limited secret only while the trigger has the version that made the run', async () => {
  const { api, executions, finished, add, start } = await stage();
  await add(OWNER, 'deploy', uses);
  const again = await finished(api.rerun(await start('deploy')));
  assert.deepEqual(
    executions.map(({ secrets }) => secrets?.length),
    [1, 1],
  );
  await assert.rejects(finished(api.rerun(again, { keepFailed: true })), LIMITED);
  await add(OWNER, 'deploy', { ...uses, name: 'fixed' });
  await assert.rejects(finished(api.rerun(again)), LIMITED);
});

function taskOf(code: string, module: Partial<ModuleSpec> = {}): RunSpec {
  const run = jobSpec({}, 10);
  const task = run.modules[0]!;
  const bundle = hash('sha256', code);
  const action = { ...task.action, bundle };
  return {
    ...run,
    modules: [{ ...task, action, env: { code }, ...module }],
    bundles: { [bundle]: code },
  };
}

test("a job that --waiting updates has the new version's trust, and keeps its starter", async () => {
  const { cluster, call, api, state, executions, runner, finished, add, start } = await stage();
  const ran = (): string[] =>
    executions.splice(0).map(({ spec, secrets = [] }) => `${spec.env['code']} ${secrets.length}`);
  const added = await add(OWNER, 'deploy', taskOf('bug'));
  assert.equal(added.statusCode, 200, added.body);
  const done = await start('deploy');
  await call(OWNER, 'POST /api/v1/queue:pause');
  const waiting = await start('deploy');
  const { trigger, occasion } = findRun(state, waiting)!.spec;
  await finished(api.submit({ ...taskOf('own'), trigger: trigger!, occasion: occasion! }));
  const fix = taskOf('fix', { secrets: ['KEY'] });
  assert.equal((await add(runner, 'deploy', fix, { waiting: true })).statusCode, 403);
  await add(OWNER, 'deploy', fix, { waiting: true });
  await call(OWNER, 'POST /api/v1/queue:resume');
  cluster.run(1000);
  await finished(api.rerun(done));
  assert.deepEqual(ran().sort(), ['bug 0', 'fix 1', 'fix 1', 'own 0']);
  assert.equal(findRun(state, waiting)!.startedBy, 'ci');

  // A runner replaces the code of a trusted job while the secret is not limited.
  const limit = (triggers: string[] | null): Promise<unknown> =>
    call(OWNER, 'PUT /api/v1/secrets/KEY/limit', { payload: { triggers } });
  await call(OWNER, 'POST /api/v1/queue:pause');
  const trusted = await start('deploy');
  await limit(null);
  await add(runner, 'deploy', taskOf('of a runner', { secrets: ['KEY'] }), { waiting: true });
  await limit(['deploy']);
  await call(OWNER, 'POST /api/v1/queue:resume');
  cluster.run(1000);
  assert.equal(findRun(state, trusted)!.modules[0]!.outcome?.error?.code, 'SECRET_UNAVAILABLE');
  assert.deepEqual(ran(), []);
  assert.equal(cluster.violation, undefined);
});

test('a secret keeps its limit until it is removed, and its trigger must come from an admin', async () => {
  const { cluster, call, api, state, runner, add, start } = await stage();
  const put = async (path: string, payload: object): Promise<unknown> =>
    (await call(OWNER, `PUT /api/v1/secrets/${path}`, { payload })).json();
  assert.deepEqual(await put('KEY', { value: 'KEY=2' }), { name: 'KEY', triggers: ['deploy'] });
  assert.match((await call(runner, 'GET /api/v1/secrets')).body, /"triggers":\["deploy"\]/);
  assert.deepEqual(await put('KEY/limit', { triggers: null }), { name: 'KEY' });
  await add(runner, 'deploy', uses);
  const limited = await put('KEY/limit', { triggers: ['deploy'] });
  assert.deepEqual(limited, { name: 'KEY', triggers: ['deploy'], untrusted: ['deploy'] });
  assert.match((await call(runner, 'POST /api/v1/triggers/deploy:run')).body, LIMITED);
  await add(OWNER, 'deploy', uses);
  await start('deploy');

  await assert.rejects(within(cluster, api.secrets.limit('KEY', [])), /must name 1 to/);
  await assert.rejects(within(cluster, api.secrets.limit('NONE', ['a'])), /does not exist/);
  for (let sent = 0; sent < 2; sent++)
    await within(
      cluster,
      api.secrets.set('KEY', 'KEY=3', { triggers: ['b', 'a'], requestKey: 'k' }),
    );
  assert.deepEqual(limitOf(state, 'KEY'), ['a', 'b']);
});

test('a run with limited secrets shares neither cached results nor processes with other runs', async () => {
  const { api, state, executions, finished, add, start } = await stage();
  const cached = specOf({ cache: true });
  await add(OWNER, 'deploy', cached);
  await finished(api.submit(cached));
  const run = findRun(state, await start('deploy'))!;
  await start('deploy');
  assert.deepEqual(
    executions.map(({ trustedTrigger }) => trustedTrigger),
    [undefined, 'deploy'],
  );
  const { occasion: _occasion, ...claimed } = run.spec;
  assert.notEqual(submitterOf(state, run), submitterOf(state, { ...run, spec: claimed }));
});

test('an older node is assigned no module of a run with limited secrets', async () => {
  const { executions, add, start } = await stage({ [SECRETS_TOOL]: '' });
  await add(OWNER, 'deploy', specOf());
  await start('deploy');
  assert.deepEqual(executions, []);
});

test('nodes use a limited secret only for the settings and addresses of its trigger', async () => {
  const { cluster, node, api, state, add } = await stage();
  const receiver = { url: ADDRESS, format: 'json', on: ['failure'] } as const;
  await add(OWNER, 'deploy', specOf({}, { notify: [receiver] }), { sourceSecret: 'KEY' });
  await add(OWNER, 'other', specOf());
  const [deploy, other] = await within(cluster, api.triggers.list());
  const isGiven = (user: typeof deploy): boolean =>
    !(triggerSecret(state, { ...user!, secret: 'KEY' }) instanceof SkeinError);
  assert.deepEqual([deploy, other, { ...deploy!, version: 'old' }].map(isGiven), [
    true,
    false,
    false,
  ]);

  const target = (url: string) => listedTarget(node.sealer, state, { ...receiver, url });
  assert.deepEqual(target(ADDRESS), { url: 'https://example.invalid/KEY=1', format: 'json' });
  assert.match(JSON.stringify(target(ADDRESS.replace('example', 'other'))), /is limited/);
});

test('a write that keeps another limit on each side of a partition makes two versions', () => {
  const value = encodeValue('secrets', { sealed: '', by: '', at: 0 });
  const row = { key: 'KEY', row: '', value, write: 'resent' };
  assert.equal(withLimit(row, undefined), row);
  assert.notEqual(withLimit(row, ['a']).write, row.write);
  assert.notEqual(withLimit(row, ['a']).write, withLimit(row, ['a', 'b']).write);
});
