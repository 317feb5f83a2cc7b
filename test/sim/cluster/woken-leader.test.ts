/** A leader's lease looks valid after a suspend, until the node notices that it has slept. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { playScenario } from '../../../sim/scenarios/play.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';
import { suspendFor } from '../../../sim/scenarios/stalls/script.ts';
import { modulesOf } from '../../../sim/workload/modules.ts';

function play(scene: Scene): void {
  const { leader, cluster } = scene;
  const key = scene.submit(modulesOf(5, { kind: 'ok', durationMs: 20_000 }, { effectful: true }));
  scene.run(1000);
  const worker = scene.worker();
  for (const inside of [leader, worker])
    for (const outside of scene.others(leader, worker)) {
      cluster.network.cut(inside.id, outside.id);
      cluster.network.cut(outside.id, inside.id);
    }
  // The majority has a new leader by then, and the worker's lease has not ended yet.
  suspendFor(scene, leader, 2900);
  scene.run(6000);
  assert.equal(scene.executionsOf(key).length, 7, 'the majority restarts both modules');
}

test('a leader that wakes in a minority does not renew the lease of a worker', () => {
  const scenario = {
    name: 'woken',
    description: '',
    proof: { argument: '' },
    scenery: { nodes: 5 },
    play,
  };
  assert.equal(playScenario(scenario, { seed: '1', mutants: new Set() }).violation, undefined);
});

test('a leader that was blocked steps down, unless it has always been alone', () => {
  for (const nodes of [1, 2]) {
    const scene = new Scene({ seed: '1', mutants: new Set() }, { nodes });
    scene.form();
    const { leader, cluster } = scene;
    const before = leader.runtime!.host.leader;
    cluster.pauseNode(leader);
    scene.run(3000);
    cluster.resumeNode(leader);
    scene.run(3000);
    assert.equal(leader.runtime!.host.leader === before, nodes === 1);
    scene.demandSuccess(scene.submit(modulesOf(1, { kind: 'ok', durationMs: 10 })), 5000);
  }
});
