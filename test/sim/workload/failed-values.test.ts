/** `failed-values` on simulated clusters that are upgraded, partitioned and merged. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { StageSetup } from '../../../sim/runner/stage.ts';
import { modulesOf } from '../../../sim/workload/modules.ts';
import { chain, merge, pairOf, partition, TWO_NODES } from '../../../sim/scenarios/apart.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';
import type { SimNode } from '../../../sim/sim-node.ts';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import type { ModuleSpec } from '../../../src/core/cell/spec/types.ts';
import { createNodeApi } from '../../../src/runtime/node-api.ts';
import { list, over, valueOf } from '../../core/cell/support/foreach-cells.ts';
import { within } from '../../runtime/within.ts';

function stage(setup: StageSetup): Scene {
  const scene = new Scene({ seed: 'failed-values', mutants: new Set() }, setup);
  scene.form();
  return scene;
}

/** All items of `check` fail, and most of them have set a value by then. */
function checkAndPublish(publish: Partial<ModuleSpec> = {}, durationMs = 10): ModuleSpec[] {
  const items = over(list(1, 2, 3), { failFast: false }).foreach!;
  const foreach = over(valueOf(0, 'sum')).foreach!;
  return [
    ...modulesOf(
      1,
      { kind: 'fail', durationMs },
      { name: 'check', foreach: items, continueOnError: true },
    ),
    ...modulesOf(
      1,
      { kind: 'ok', durationMs: 10 },
      { name: 'publish', needs: [0], foreach, ...publish },
    ),
  ];
}

function schedule(scene: Scene, node: SimNode, modules: ModuleSpec[]) {
  const times = [{ cron: '* * * * *', timezone: 'UTC' }];
  const put = createNodeApi(node.runtime!).triggers.put('t', {
    on: { schedule: times, overlap: 'default', catchUpMs: 0 },
    spec: { name: 'nightly', params: {}, env: {}, bundles: {}, modules },
    by: 'ada',
  });
  return within(scene.cluster, put);
}

function upgrade(scene: Scene, node: SimNode): void {
  scene.blackout([node]);
  node.level = LEVEL;
  scene.boot(node);
}

function awaitLevel(scene: Scene, node: SimNode): void {
  scene.until('the new level', () => node.replica?.state.level === LEVEL, 120_000, 10);
}

test('a cluster at level 5 refuses a trigger that its older members could not decode', async () => {
  const scene = stage({ nodes: 3, level: 5 });
  for (const node of scene.others(scene.leader)) upgrade(scene, node);
  scene.run(20_000);
  for (const node of scene.cluster.nodes) {
    const chosen = schedule(scene, node, checkAndPublish({ failedValues: 'omit' }));
    await assert.rejects(chosen, { code: 'VERSION_MISMATCH', message: /^`failed-values` needs/ });
    await schedule(scene, node, checkAndPublish());
  }
});

test('a level 5 cluster stores and fires a trigger, omitting optional fields added in level 6', async () => {
  const scene = stage({ nodes: 3, level: 5 });
  for (const node of scene.others(scene.leader)) upgrade(scene, node);
  scene.run(20_000);
  const modules = modulesOf(1, { kind: 'ok', durationMs: 10 }, { legacyName: 'old' });
  for (const node of scene.cluster.nodes) {
    const trigger = await schedule(scene, node, modules);
    assert.equal(trigger.spec.modules[0]!.legacyName, undefined);
    const api = createNodeApi(node.runtime!);
    const fired = api.triggers.fire({
      trigger,
      version: trigger.version,
      occasion: { kind: 'manual', id: node.name },
      spec: { ...trigger.spec, modules },
    });
    const answer = await within(scene.cluster, fired);
    assert.ok(answer.outcome === 'fired');
    const spec = await within(scene.cluster, api.spec(answer.runId));
    assert.equal(spec.modules[0]!.legacyName, undefined);
  }
});

test('after an upgrade from level 5, scheduled runs no longer pass failed items to dependents', async () => {
  const scene = stage({ nodes: 1, level: 5 });
  const node = scene.leader;
  const published = (): boolean[] =>
    Array.from(node.replica!.state.finished.values(), (run) => run.expansions.get(1)!.count > 0);
  await schedule(scene, node, checkAndPublish());
  scene.until('the first run', () => published().length === 1, 120_000, 10);
  upgrade(scene, node);
  awaitLevel(scene, node);
  scene.until('the second run', () => published().length === 2, 120_000, 10);
  assert.deepEqual(published(), [true, false]);
});

test('if one side of a partition is upgraded, the merge waits until the other side is upgraded too [full]', () => {
  const scene = stage({ ...TWO_NODES, level: 5 });
  const [source, target] = pairOf(scene);
  scene.submit(chain(10));
  partition(scene, target);
  upgrade(scene, source);
  awaitLevel(scene, source);
  const modules = checkAndPublish({}, 60_000);
  const spec = { name: 'apart', params: {}, env: {}, bundles: {}, modules };
  const key = scene.submitRun(spec, { node: source });
  scene.healAll();
  scene.run(30_000);
  assert.notEqual(source.replica!.cell, target.replica!.cell);
  upgrade(scene, target);
  awaitLevel(scene, target);
  merge(scene);
  scene.demandSuccess(key, 600_000);
  assert.equal(scene.runOf(key)!.expansions.get(1)!.count, 0);
});
