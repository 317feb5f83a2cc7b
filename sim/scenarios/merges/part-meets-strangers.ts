/**
 * A node is partitioned from its cluster and connected to an unrelated cluster, which imports the
 * node's runs. The unrelated cluster must not execute those runs, because the original cluster is
 * still running them.
 */
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';
import { demandOneCell, twoClusters } from '../two-clusters.ts';

export const partMeetsStrangers: Scenario = {
  name: 'part-meets-strangers',
  description:
    'one side of a partition merges into an unrelated cluster, which then also waits for the other side',
  proof: { mutants: ['rivals-left-behind'], invariants: ['S20', 'S43'] },
  scenery: { nodes: 4, absent: 1, takeover: 'two' },
  play(scene) {
    const { senior: home, junior: strangers } = twoClusters(scene);
    const part = home.nodes.find((node) => node !== home.leader)!;
    const modules = modulesOf(2, { kind: 'ok', durationMs: 50_000 }, { effectful: true });
    const key = scene.submit(modules, { node: home.leader });
    scene.run(1000);
    scene.isolate(part);
    scene.demandCell(part);
    scene.heal(part, ...strangers.nodes);
    scene.run(25_000);
    scene.demand(
      'L12',
      part.runtime?.cell === strangers.leader.runtime?.cell,
      'the partitioned node did not merge into the other cluster',
    );
    scene.healAll();
    demandOneCell(scene);
    scene.demandSuccess(key, 120_000);
  },
};
