/** Cron schedules on whole simulated clusters, through the node API. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { WALL_EPOCH_MS } from '../../../sim/kernel/kernel.ts';
import { every } from '../../../sim/ports/schedule.ts';
import type { StageSetup } from '../../../sim/runner/stage.ts';
import { merge, pairOf, partition, TWO_NODES } from '../../../sim/scenarios/apart.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';
import type { SimNode } from '../../../sim/sim-node.ts';
import { scheduledRun, TriggerClient } from '../../../sim/workload/triggering.ts';
import { LEVEL, LEVEL_MIN } from '../../../src/core/cell/spec/level.ts';
import type { TriggerApi } from '../../../src/runtime/api.ts';
import { createNodeApi } from '../../../src/runtime/node-api.ts';
import { within } from '../../runtime/within.ts';

const MINUTE = 60_000;
const schedule = [{ cron: '* * * * *', timezone: 'UTC' }];
const definition = {
  on: { schedule, overlap: 'default', catchUpMs: 0 },
  spec: scheduledRun(100),
  by: 'ada',
} as const;

function stage(setup: StageSetup) {
  const scene = new Scene({ seed: 'triggers', mutants: new Set() }, setup);
  scene.form();
  const on = <T>(node: SimNode, ask: (triggers: TriggerApi) => Promise<T>): Promise<T> =>
    within(scene.cluster, ask(createNodeApi(node.runtime!).triggers));
  return {
    scene,
    on,
    runTo: (time: number) => scene.run(time - scene.cluster.kernel.now),
    /** Returns each minute in the history with its outcome, oldest first. */
    minutes: async (node: SimNode) =>
      (await on(node, (triggers) => triggers.get('t'))).history
        .map(({ time, outcome }) => `${(time - WALL_EPOCH_MS) / MINUTE} ${outcome}`)
        .toReversed(),
    effects: () => [...scene.cluster.ledger.records()].filter(({ effectful }) => effectful).length,
  };
}

test('a schedule fires exactly once even if the leader is killed at the scheduled time [full]', async () => {
  const { scene, on, runTo, minutes, effects } = stage({ nodes: 3 });
  await on(scene.leader, (triggers) => triggers.put('t', definition));
  // The leader dies before it proposes the time, while it does, and after it has committed it.
  for (const [at, moment] of ['before', 'proposed', 'committed'].entries()) {
    runTo((at + 1) * MINUTE - 1);
    const { leader } = scene;
    const { raft, state } = scene.replica(leader);
    const { lastIndex } = raft;
    if (moment === 'proposed') scene.until(moment, () => raft.lastIndex > lastIndex);
    if (moment === 'committed') scene.until(moment, () => state.runs.size > at);
    scene.crash(leader);
    scene.run(10_000);
    scene.boot(leader);
  }
  scene.run(10_000);
  assert.deepEqual(await minutes(scene.leader), ['1 fired', '2 fired', '3 fired']);
  assert.equal(scene.replica(scene.leader).state.runs.size, 3);
  assert.equal(effects(), 3);
  assert.equal(scene.cluster.violation, undefined);
});

test('a schedule that fires on both sides of a partition runs its effectful module only once [full]', async () => {
  const { scene, on, runTo, minutes, effects } = stage(TWO_NODES);
  const nodes = pairOf(scene);
  await on(nodes[1], (triggers) => triggers.put('t', definition));
  partition(scene, nodes[1]);
  runTo(MINUTE + 3000);
  const runs = [];
  for (const node of nodes)
    runs.push((await on(node, (triggers) => triggers.get('t'))).lastFired!.run);
  assert.equal(runs[0], runs[1]);
  merge(scene);
  assert.deepEqual(await minutes(nodes[0]), ['1 fired']);
  const { phase } = await within(
    scene.cluster,
    createNodeApi(nodes[0].runtime!).summary(runs[0]!.slice(0, 8)),
  );
  assert.equal(phase, 'succeeded');
  assert.equal(effects(), 1);
  assert.equal(scene.cluster.violation, undefined);
});

test("a schedule does not fire early when the leader's clock jumps an hour ahead [full]", async () => {
  const { scene, on, runTo, minutes } = stage({ nodes: 3 });
  await on(scene.leader, (triggers) => triggers.put('t', definition));
  runTo(30_000);
  scene.cluster.setWallClock(scene.leader, 60 * MINUTE);
  runTo(MINUTE + 2000);
  assert.deepEqual(await minutes(scene.leader), ['1 fired']);
});

test('a schedule that is committed during a takeover applies from the time it was first written [full]', () => {
  const { scene } = stage({ nodes: 5 });
  const [leader, , ...others] = scene.five();
  for (const node of others) scene.crash(node);
  const writtenAt = WALL_EPOCH_MS + scene.cluster.kernel.now;
  new TriggerClient().put(leader, 't', { schedule: [every(10_000)] }, scheduledRun(100));
  scene.run(12_000);
  // The client sends its write again to the new cell, which already has it.
  const resentAt = WALL_EPOCH_MS + scene.cluster.kernel.now;
  leader.incarnation!.process.run(() => leader.runtime!.host.takeOver(false));
  const runs = () => [...(leader.replica?.state.runs.values() ?? [])];
  scene.until('the first run', () => runs().length > 0, 10_000, 10);
  const { time } = runs()[0]!.spec.trigger!;
  assert.ok(writtenAt < time && time < resentAt, `${writtenAt} ${time} ${resentAt}`);
  assert.equal(scene.cluster.violation, undefined);
});

test("every member keeps a delivery's ID, unless the cell is at the previous level", async () => {
  for (const level of [LEVEL_MIN, LEVEL]) {
    const { scene, on } = stage({ nodes: 3, level });
    const nodes = scene.three();
    const follower = scene.others(scene.leader)[0]!;
    const trigger = await on(follower, (triggers) => triggers.put('t', definition));
    const occasion = { kind: 'webhook', id: 'order-1', hasOwnId: true } as const;
    await on(follower, (triggers) =>
      triggers.fire({ trigger, version: trigger.version, occasion }),
    );
    scene.run(1000);
    for (const node of nodes)
      assert.equal(scene.replica(node).state.backlog.keptKeys.size, Number(level === LEVEL));
    assert.equal(scene.cluster.violation, undefined);
  }
});

test('a webhook delivery sent to two nodes starts only one run', async () => {
  const { scene, on } = stage({ nodes: 2 });
  const [first, second] = pairOf(scene);
  const trigger = await on(second, (triggers) => triggers.put('t', definition));
  const request = {
    trigger,
    version: trigger.version,
    occasion: { kind: 'webhook', id: 'x'.repeat(500) },
  } as const;
  const answer = await on(second, (triggers) => triggers.fire(request));
  assert.equal(answer.outcome, 'fired');
  assert.deepEqual(await on(first, (triggers) => triggers.fire(request)), {
    ...answer,
    outcome: 'duplicate',
  });
  for (const node of [first, second])
    await on(node, (triggers) => triggers.remove('t', { requestKey: 'k' }));
  await assert.rejects(
    on(first, (triggers) => triggers.remove('t')),
    /there is no trigger "t"/,
  );
  assert.partialDeepStrictEqual(await on(second, (triggers) => triggers.fire(request)), {
    reason: 'removed',
  });
  // A late copy of the removal must not hit a new trigger of the same name.
  await on(first, (triggers) => triggers.put('t', definition));
  await on(second, (triggers) => triggers.remove('t', { requestKey: 'k' }));
  assert.equal((await on(second, (triggers) => triggers.list())).length, 1);
});

test('a retried conditional trigger update does not conflict with its first attempt', async () => {
  const { scene, on } = stage({ nodes: 2 });
  const [first, second] = pairOf(scene);
  const files = { path: '/in', glob: ['*'], settledMs: 1000, pollMs: 1000, param: 'file' };
  const watching = {
    ...definition,
    on: { ...definition.on, schedule: [], files: { ...files, labels: [], node: '' } },
  };
  // Each node would make itself the watcher.
  const create = (node: SimNode) =>
    on(node, (triggers) => triggers.put('t', watching, { expectedVersion: '', requestKey: 'k' }));
  const { version } = await create(first);
  assert.equal((await create(second)).version, version);
  const put = (durationMs: number, expectedVersion: string) =>
    on(second, (triggers) =>
      triggers.put('t', { ...definition, spec: scheduledRun(durationMs) }, { expectedVersion }),
    );
  const edited = await put(1, version);
  assert.equal((await put(1, version)).version, edited.version);
  await assert.rejects(put(2, version), { code: 'TRIGGER_CHANGED', message: /changed by ada/ });
  await assert.rejects(put(2, ''), { code: 'TRIGGER_CHANGED', message: /already exists/ });
  await on(first, (triggers) => triggers.remove('t'));
  await assert.rejects(put(2, edited.version), { code: 'TRIGGER_CHANGED', message: /removed/ });
});

test('a trigger that was resumed under a clock far ahead fires once the clock is corrected', async () => {
  const { scene, on, runTo, effects } = stage({ nodes: 1 });
  const { leader, cluster } = scene;
  const client = new TriggerClient();
  const yearMs = 365 * 24 * 60 * MINUTE;
  await on(leader, (triggers) => triggers.put('t', definition));
  client.change(leader, 'pause', 't');
  runTo(1.2 * MINUTE);
  cluster.setWallClock(leader, yearMs);
  scene.run(5000);
  client.change(leader, 'resume', 't');
  scene.run(1000);
  cluster.setWallClock(leader, -yearMs);
  runTo(1.9 * MINUTE);
  assert.equal(effects(), 0, 'the time during the pause is not made up');
  runTo(2.1 * MINUTE);
  assert.equal(cluster.violation, undefined);
  assert.equal(effects(), 1);
});
