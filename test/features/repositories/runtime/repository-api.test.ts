/** Followed repositories on a whole simulated cluster, through the node API. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { Scene } from '../../../../sim/scenarios/scene.ts';
import { scheduledRun } from '../../../../sim/workload/triggering.ts';
import { ownTools } from '../../../../src/core/cell/spec/builtin-tools.ts';
import type { TriggerApi } from '../../../../src/runtime/api.ts';
import { createNodeApi } from '../../../../src/runtime/node-api.ts';
import { within } from '../../../runtime/within.ts';
import { branch, FakeServer, pull, settings } from './following.ts';

async function stage() {
  const scene = new Scene(
    { seed: 'repositories', mutants: new Set() },
    { nodes: 3, capabilities: { tools: ownTools } },
  );
  const server = new FakeServer();
  server.outcome = () => ({ type: 'run', spec: scheduledRun(100), overlap: 'default' });
  scene.cluster.repositories = (_node, clock) =>
    server.port((answer) => {
      const timer = clock.setTimer(500, answer);
      return () => timer.cancel();
    });
  scene.form();
  const node = scene.cluster.nodes.find((one) => one !== scene.leader)!;
  const api = createNodeApi(node.runtime!).triggers as Required<TriggerApi>;
  const settled = <T>(promise: Promise<T>): Promise<T> => within(scene.cluster, promise);
  const on = { schedule: [], overlap: 'default', catchUpMs: 0, repository: settings } as const;
  const trigger = await settled(api.follow('t', { on, by: 'ada', warnings: ['careful'] }));
  const runs = (): string[] => {
    scene.run(10_000);
    assert.equal(scene.cluster.violation, undefined);
    return Array.from(scene.replica(scene.leader).state.runs.values(), ({ spec, phase }) => {
      const { event, role, hasOwnParams } = spec.occasion!.build!;
      return `${event} ${role} ${phase}${hasOwnParams ? ' with parameters' : ''}`;
    });
  };
  return { scene, server, api, settled, trigger, runs };
}

test('an acknowledged delivery runs once although the leader dies during the fetch [full]', async () => {
  const { scene, server, api, settled, trigger, runs } = await stage();
  assert.deepEqual(
    [trigger.repository!.hasBaseline, trigger.repository!.warnings],
    [true, ['careful']],
  );
  const delivery = { trigger, revisions: [server.push(branch('b'))] };
  assert.equal(await settled(api.report(delivery)), 'queued');
  scene.until('the fetch', () => server.prepared.length > 0);
  scene.crash(scene.leader);
  scene.run(20_000);
  assert.equal(await settled(api.report(delivery)), 'known');
  assert.deepEqual(runs(), ['push pipeline succeeded']);
});

test('a manual build runs once, can repeat a push, and never bypasses an approval [full]', async () => {
  const { server, api, settled, runs } = await stage();
  await settled(api.pause('t'));
  const build = (ref: string, more = {}) => settled(api.build({ trigger: 't', ref, ...more }));
  for (const outcome of ['fired', 'duplicate'])
    assert.equal((await build('', { requestKey: 'k', params: { a: '1' } })).outcome, outcome);
  await build('push:main');
  await build(server.push(pull('f')).ref);
  await build('pull/7');
  await assert.rejects(build('refs/pull/8/head'), /no branch, tag or open pull request/);
  server.push({ ref: 'refs/tags/main', commit: 'a' });
  await assert.rejects(build('main'), /ambiguous/);
  server.outcome = () => ({ type: 'invalid', problem: 'broken' });
  await build('refs/tags/main');
  assert.deepEqual(runs(), [
    'manual pipeline succeeded with parameters',
    'push pipeline succeeded',
    'pull-request approval cancelled',
    'pull-request approval running',
    'manual problem failed',
  ]);
  assert.ok(server.prepared.every(({ revision }) => revision.pullRequest === undefined));
});
