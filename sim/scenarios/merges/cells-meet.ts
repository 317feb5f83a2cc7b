/**
 * Two clusters that both have runs are connected. They must merge, with every run present exactly
 * once. During the first attempt the merge target disappears, and the merge source must continue as
 * before.
 */
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';
import { startMerge, demandOneCell, twoClusters } from '../two-clusters.ts';

export const cellsMeet: Scenario = {
  name: 'cells-meet',
  description: 'two clusters with runs start to merge, are partitioned midway, and merge later',
  proof: { mutants: ['move-not-taken-back'], invariants: ['L9'] },
  scenery: { nodes: 5, absent: 2, takeover: 'two' },
  play(scene) {
    const { senior, junior } = twoClusters(scene);
    const keys: string[] = [];
    for (const { leader } of [senior, junior])
      for (let i = 0; i < 20; i += 1) {
        const work = { kind: 'ok', durationMs: 500 * (1 + (i % 7)) } as const;
        keys.push(scene.submit(modulesOf(3, work, { effectful: i % 5 === 0 }), { node: leader }));
        scene.run(100);
      }
    startMerge(scene, junior);
    scene.split(senior.nodes, junior.nodes);
    scene.run(15_000);
    const alone = scene.submit(modulesOf(1, { kind: 'ok', durationMs: 500 }), {
      node: junior.leader,
    });
    scene.demandWithin(
      'L9',
      5000,
      () => scene.runIdOf(alone) !== undefined,
      'the merge source accepts no runs although the merge target has disappeared',
    );
    scene.healAll();
    demandOneCell(scene);
    for (const key of [...keys, alone]) scene.demandSuccess(key, 60_000);
  },
};
