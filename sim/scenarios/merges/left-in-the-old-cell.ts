/**
 * A node is partitioned just as its cell merges into another. The node's executions may keep
 * running for some seconds.
 */
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';
import { startMerge, demandOneCell, twoClusters } from '../two-clusters.ts';

export const leftInTheOldCell: Scenario = {
  name: 'left-in-the-old-cell',
  description:
    'a node is partitioned during a merge; its limit permit is not reassigned while its module may still run',
  proof: { mutants: ['rival-gone-early'], invariants: ['S28'] },
  scenery: { nodes: 4, absent: 3, slots: 1, takeover: 'two' },
  play(scene) {
    const { junior } = twoClusters(scene);
    // One module runs on each node, and two wait for a permit.
    const policy = { priority: 0, limits: [{ key: 'nas', max: 3 }], hedgeFactor: 0 };
    const modules = modulesOf(5, { kind: 'ok', durationMs: 30_000 }, { policy });
    const key = scene.submit(modules, { node: junior.leader });
    scene.run(1000);
    startMerge(scene, junior);
    scene.isolate(junior.nodes.find((node) => node !== junior.leader)!);
    scene.run(10_000);
    scene.healAll();
    demandOneCell(scene);
    scene.demandSuccess(key, 120_000);
  },
};
