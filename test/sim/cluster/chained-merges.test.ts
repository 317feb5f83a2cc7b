import assert from 'node:assert/strict';
import test from 'node:test';
import { modulesOf } from '../../../sim/workload/modules.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';
import { keepsLog } from '../../../sim/scenarios/two-clusters.ts';

for (const takeover of ['two', 'always'] as const)
  test(`a worker follows its cell through consecutive merges with --takeover ${takeover} [full]`, () => {
    const scene = new Scene(
      { seed: 'chained merges', mutants: new Set() },
      { nodes: 11, absent: 10, takeover },
    );
    scene.form();
    const oldest = scene.cluster.up();
    const others = scene.others(...oldest);
    // Seven nodes fill the seats of voters and standbys, so the youngest three join as workers.
    const [large, youngest] = [others.slice(0, 7), others.slice(7)];
    scene.split(oldest);
    scene.split(youngest);
    for (const nodes of [oldest, large, youngest]) {
      if (nodes !== oldest) scene.bootAll(nodes);
      const node = scene.newLeader(nodes);
      scene.run(5000);
      scene.submit(modulesOf(1, { kind: 'ok', durationMs: 10 }), { node });
      scene.run(5000);
    }
    const { cell } = oldest[0]!.runtime!;

    for (const node of youngest) scene.heal(node, ...large);
    scene.run(20_000);
    assert.ok(youngest.some((node) => keepsLog(node) && node.replica === undefined));
    scene.healAll();
    scene.run(40_000);

    assert.deepEqual(
      new Set(scene.cluster.nodes.map(({ runtime }) => runtime!.cell)),
      new Set([cell]),
    );
    assert.equal(scene.replica(scene.leader).state.runs.size, 3);
  });
