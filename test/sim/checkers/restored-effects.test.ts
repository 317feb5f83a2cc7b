/** Plants executions in the ledger of a cluster whose leader has come back from an image. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { putBack, takeImage } from '../../../sim/faults/restores.ts';
import { modulesOf } from '../../../sim/workload/modules.ts';
import { pairOf, TWO_NODES } from '../../../sim/scenarios/apart.ts';
import { demandReconciled } from '../../../sim/scenarios/restores/script.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';
import type { SimNode } from '../../../sim/sim-node.ts';

/** The restored leader runs alone, and has forgotten that the effect has succeeded. */
function forked() {
  const scene = new Scene({ seed: 'restored-effects', mutants: new Set() }, TWO_NODES);
  scene.form();
  const { cluster } = scene;
  const [first, second] = pairOf(scene);
  const key = scene.submit(modulesOf(1, { kind: 'ok', durationMs: 2000 }, { effectful: true }));
  scene.run(500);
  const image = takeImage(first);
  const { runId } = scene.demandSuccess(key, 5000);
  scene.run(1500);
  putBack(cluster, image);
  scene.demandTakeover(second);
  scene.isolate(first);
  scene.boot(first);
  scene.run(10_000);
  assert.ok(cluster.checkers.restores.hasForked);
  const start = ({ id }: SimNode, name: string): void => {
    const work = { runId, module: 0, name, generation: 1, attempt: 1, effectful: true, limits: [] };
    const record = cluster.ledger.open({
      ...work,
      node: id,
      fence: 1,
      startedAt: cluster.kernel.now,
    });
    cluster.restoredEffects.opened(record);
  };
  return { scene, cluster, first, second, key, start };
}

test('S226: a restored leader may repeat an effect only until it meets a node with the success', () => {
  const { scene, cluster, first, key, start } = forked();
  scene.until('the repeat', () => scene.executionsOf(key).length === 2, 60_000, 100);
  demandReconciled(scene);
  start(first, 'm0');
  assert.equal(cluster.violation?.invariant, 'S226');
});

test('S20: effects may overlap after a fork only until the restored leader has met the other', () => {
  const { scene, cluster, first, second, start } = forked();
  for (const node of [first, second]) start(node, 'while alone');
  assert.equal(cluster.exemptions['S20/restored-alone'], 1);
  demandReconciled(scene);
  for (const node of [first, second]) start(node, 'after meeting');
  assert.equal(cluster.violation?.invariant, 'S20');
});
