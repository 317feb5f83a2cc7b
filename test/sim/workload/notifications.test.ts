/** Receivers, deliveries and alerts through the node API of simulated nodes. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { urlOf } from '../../../sim/checkers/automation/notifications.ts';
import { DELIVERED } from '../../../sim/ports/notifier.ts';
import type { StageSetup } from '../../../sim/runner/stage.ts';
import { modulesOf } from '../../../sim/workload/modules.ts';
import { chain, merge, pairOf, partition, send, TWO_NODES } from '../../../sim/scenarios/apart.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';
import type { SimNode } from '../../../sim/sim-node.ts';
import { encodeValue } from '../../../src/core/cell/tables/values.ts';
import { eventNames } from '../../../src/records/automation/notifications.ts';
import { createNodeApi } from '../../../src/runtime/node-api.ts';
import { DELIVERY_ATTEMPTS_MAX } from '../../../src/features/notifications/runtime/limits.ts';
import { sealText } from '../../../src/runtime/secrets/sealed-text.ts';
import { within } from '../../runtime/within.ts';

const ops = { name: 'ops', url: urlOf('ops'), format: 'json', on: eventNames } as const;

function stage(setup: StageSetup) {
  const scene = new Scene({ seed: 'notifications', mutants: new Set() }, setup);
  scene.form();
  const { cluster } = scene;
  const api = (node: SimNode = scene.leader) => createNodeApi(node.runtime!);
  return {
    scene,
    api,
    receivers: cluster.receivers,
    wait: <T>(promise: Promise<T>) => within(cluster, promise),
    heard: (event: string) =>
      cluster.receivers.accepted(ops.url).filter((one) => one.event === event),
  };
}

test('a failed notification appears in the cluster status until one succeeds or its receiver is removed', async () => {
  const { scene, api, receivers, wait } = stage({ nodes: 1 });
  const added = await wait(api().notifications.add(ops));
  assert.equal(added.address, 'https://ops.test');
  const runOnce = (): unknown => {
    scene.submit(chain(10));
    scene.run(800);
    return api()
      .status()
      .undelivered?.map(({ receiver, state, error, failed }) => [receiver, state, error, failed]);
  };
  const refuse = () => ({ type: 'refused', error: 'HTTP 404' }) as const;
  receivers.react = refuse;
  assert.deepEqual(runOnce(), [['ops', 'failed', 'HTTP 404', 1]]);
  assert.equal((await wait(api().notifications.test('ops'))).type, 'refused');
  receivers.react = () => DELIVERED;
  assert.deepEqual(await wait(api().notifications.test('ops')), DELIVERED);
  assert.equal(api().status().undelivered, undefined);

  receivers.react = () => ({ type: 'retry', error: 'HTTP 429', afterMs: 3_600_000 });
  assert.deepEqual(runOnce(), [['ops', 'retrying', 'HTTP 429', 0]]);
  // Correcting the receiver ends the wait.
  receivers.react = () => DELIVERED;
  await wait(api().notifications.add(ops));
  assert.equal(runOnce(), undefined);

  receivers.react = refuse;
  assert.ok(runOnce());
  const replies = JSON.stringify([api().status(), await wait(api().notifications.list())]);
  assert.doesNotMatch(replies, /credential/);
  for (const _ of ['sent', 'resent'])
    await wait(api().notifications.remove('ops', { requestKey: 'key' }));
  assert.equal(api().status().undelivered, undefined);
  await assert.rejects(wait(api().notifications.remove('ops')), /no receiver is named ops/);
});

test("retries a notification until the secret in the receiver's URL exists", () => {
  const { scene, api, receivers } = stage({ nodes: 1 });
  const { leader } = scene;
  const key = 'TOPIC';
  const sealed = sealText(leader.sealer, { table: 'secrets', key }, 'a$&b');
  const value = encodeValue('secrets', { sealed, by: '', at: 0 });
  const put = { type: 'put', table: 'secrets', key, row: '', value } as const;
  send(scene, leader, { ...put, write: 'first' });
  const notify = [
    { url: 'https://ntfy.test/${{ secrets.TOPIC }}', format: 'ntfy', on: ['success'] },
  ] as const;
  scene.submitRun({ name: 'p', params: {}, env: {}, bundles: {}, modules: chain(500), notify });
  scene.run(100);
  send(scene, leader, { type: 'delete', table: 'secrets', key, row: '' });
  scene.run(1000);
  assert.match(api().status().undelivered![0]!.error, /the secret TOPIC does not exist/);
  send(scene, leader, { ...put, write: 'second' });
  scene.run(3000);
  assert.equal(receivers.accepted('https://ntfy.test/a$&b').length, 1);
  assert.equal(api().status().undelivered, undefined);
});

test('a failed notification is retried a limited number of times [full]', async () => {
  const { scene, api, receivers, wait } = stage({ nodes: 1 });
  await wait(api().notifications.add(ops));
  receivers.react = () => ({ type: 'retry', error: 'HTTP 503' });
  scene.submit(chain(10));
  scene.run(4_000_000);
  assert.equal(receivers.arrivals.length, DELIVERY_ATTEMPTS_MAX);
  assert.equal(api().status().undelivered![0]!.state, 'failed');
});

test('each alert is sent once across a leader change, and a shutdown raises no alert [full]', async () => {
  const { scene, api, wait, heard } = stage({ nodes: 5 });
  await wait(api().notifications.add(ops));
  const [first, dead, stopped, full] = scene.five();
  const [module] = modulesOf(1, { kind: 'ok', durationMs: 10 });
  scene.submit([{ ...module!, requires: { ...module!.requires, labels: ['gpu'] } }]);
  scene.leave(stopped);
  scene.run(2000);
  scene.crash(dead);
  full.diskRoom = { free: 0, total: 1e12 };
  scene.run(50_000);
  assert.deepEqual([heard('offline'), heard('unplaceable')], [[], []]);
  scene.run(90_000);
  scene.crash(first);
  scene.boot(first);
  scene.run(140_000);
  const nodes = (event: string): string[] => heard(event).map(({ node }) => node);
  assert.deepEqual([nodes('offline'), nodes('disk-full')], [[dead.name], [full.name]]);
  assert.deepEqual(nodes('stalled'), []);
  assert.equal(heard('unplaceable').length, 1);
  assert.match(heard('unplaceable')[0]!.reason, /gpu/);
});

test('the minority side of a partition sends a stall notification unless it takes over all runs [full]', async () => {
  for (const nodes of [2, 3]) {
    const { scene, api, wait, heard } = stage({ nodes, takeover: 'two' });
    await wait(api().notifications.add(ops));
    scene.run(1000);
    const [last] = scene.others(scene.leader);
    scene.blackout(scene.others(last!));
    scene.run(100_000);
    assert.equal(heard('stalled').length, nodes - 2);
    assert.equal(heard('offline').length, nodes === 2 ? 1 : 0);
  }
});

test('a node that stores no log also reports failed notifications [full]', async () => {
  const { scene, api, receivers, wait } = stage({ nodes: 9 });
  const worker = scene.cluster.nodes.find(({ replica }) => replica === undefined)!;
  await wait(api(worker).notifications.add(ops));
  receivers.react = () => ({ type: 'refused', error: 'HTTP 404' });
  scene.submit(chain(10));
  scene.run(3000);
  assert.equal(api(worker).status().undelivered?.[0]?.error, 'HTTP 404');
});

test('a laptop is reported as offline each time it disconnects, even if the server restarts [full]', async () => {
  const { scene, api, wait, heard } = stage(TWO_NODES);
  const [server, laptop] = pairOf(scene);
  await wait(api().notifications.add(ops));
  for (const [night, restart] of ['none', 'none', 'crash', 'shutdown'].entries()) {
    partition(scene, laptop);
    if (restart === 'crash') scene.crash(server, 'process');
    if (restart === 'shutdown') assert.ok(scene.comes(scene.leave(server), 30_000, 500));
    if (restart !== 'none') scene.boot(server);
    scene.run(90_000);
    const reports = heard('offline').filter(({ node }) => node === laptop.name);
    assert.equal(reports.length, night + 1, `night ${night + 1}, restart: ${restart}`);
    merge(scene);
    scene.run(5000);
  }
});
