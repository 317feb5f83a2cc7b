/**
 * The switch between three nodes fails, and each node continues all runs. Their fences must differ,
 * so that an external store can distinguish the executions.
 */
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';
import { demandOneCell } from '../two-clusters.ts';

export const threeApart: Scenario = {
  name: 'three-apart',
  description:
    'three nodes each continue alone from the same entry, and no two executions share a fence',
  proof: { mutants: ['fences-not-spread'], invariants: ['S17'] },
  scenery: { nodes: 3, slots: 1, takeover: 'always' },
  play(scene) {
    const nodes = scene.three();
    const key = scene.submit(modulesOf(30, { kind: 'ok', durationMs: 3000 }));
    scene.run(1000);
    for (const node of nodes) scene.isolate(node);
    for (const node of nodes) scene.demandTakeover(node);
    scene.run(20_000);
    scene.healAll();
    demandOneCell(scene);
    scene.demandSuccess(key, 120_000);
  },
};
