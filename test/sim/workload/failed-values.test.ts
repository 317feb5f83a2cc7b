/** `failed-values` on simulated clusters that are upgraded, partitioned and merged. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { StageSetup } from '../../../sim/runner/stage.ts';
import { modulesOf } from '../../../sim/workload/modules.ts';
import { chain, merge, pairOf, partition, TWO_NODES } from '../../../sim/scenarios/apart.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';
import type { SimNode } from '../../../sim/sim-node.ts';
import { LEVEL, LEVEL_MIN } from '../../../src/core/cell/spec/level.ts';
import type { ModuleSpec } from '../../../src/core/cell/spec/types.ts';
import { list, over, valueOf } from '../../core/cell/support/foreach-cells.ts';

function stage(setup: StageSetup): Scene {
  const scene = new Scene({ seed: 'failed-values', mutants: new Set() }, setup);
  scene.form();
  return scene;
}

/** All items of `check` fail, and most of them have set a value by then. */
function checkAndPublish(durationMs: number): ModuleSpec[] {
  const items = over(list(1, 2, 3), { failFast: false }).foreach!;
  const foreach = over(valueOf(0, 'sum')).foreach!;
  return [
    ...modulesOf(
      1,
      { kind: 'fail', durationMs },
      { name: 'check', foreach: items, continueOnError: true },
    ),
    ...modulesOf(1, { kind: 'ok', durationMs: 10 }, { name: 'publish', needs: [0], foreach }),
  ];
}

function upgrade(scene: Scene, node: SimNode): void {
  scene.blackout([node]);
  node.level = LEVEL;
  scene.boot(node);
}

function awaitLevel(scene: Scene, node: SimNode): void {
  scene.until('the new level', () => node.replica?.state.level === LEVEL, 120_000, 10);
}

test('if one side of a partition is upgraded, the merge waits until the other side is upgraded too [full]', () => {
  const scene = stage({ ...TWO_NODES, level: LEVEL_MIN });
  const [source, target] = pairOf(scene);
  scene.submit(chain(10));
  partition(scene, target);
  upgrade(scene, source);
  awaitLevel(scene, source);
  const modules = checkAndPublish(60_000);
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
