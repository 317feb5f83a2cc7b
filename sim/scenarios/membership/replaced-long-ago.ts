/**
 * The standby of a two-node cluster is switched on again after three other nodes have replaced it,
 * and its network comes up late.
 *
 * @invariant S45 A merge stops no execution that only the merge source had.
 */
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';

export const replacedLongAgo: Scenario = {
  name: 'replaced-long-ago',
  description:
    'a node that was replaced long ago starts alone, then finds the cluster and joins it',
  proof: { mutants: ['stranger-takes-all'], invariants: ['S45'] },
  scenery: { nodes: 5, absent: 3, takeover: 'two' },
  play(scene) {
    const first = scene.newLeader();
    const pair = scene.cluster.nodes.slice(0, 2);
    const second = pair.find((node) => node !== first)!;
    scene.demandSuccess(scene.submit(modulesOf(2, { kind: 'ok', durationMs: 500 })), 10_000);
    scene.crash(second, 'power');
    scene.bootAll(scene.cluster.nodes.slice(2));
    scene.run(40_000);
    const key = scene.submit(modulesOf(8, { kind: 'ok', durationMs: 50_000 }), { node: first });
    scene.run(5000);
    const { cell } = first.runtime!;
    scene.isolate(second);
    scene.boot(second);
    scene.writeTo(second);
    scene.run(20_000);
    scene.healAll();
    scene.demandSuccess(key, 120_000);
    scene.demand(
      'S45',
      scene.executionsOf(key).length === 8,
      'modules were restarted by the merge',
    );
    scene.demand(
      'S45',
      second.runtime?.cell === cell,
      'the cluster merged into the replaced node instead of the reverse',
    );
  },
};
