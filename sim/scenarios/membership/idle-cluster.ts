/**
 * An idle cluster of nine sends few messages. It must still list its nodes correctly, replace a
 * silently failed leader as quickly as a busy one, and merge after a partition.
 */
import { createNodeApi } from '../../../src/runtime/node-api.ts';
import { modulesOf } from '../../workload/modules.ts';
import type { SimNode } from '../../sim-node.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';

/** The election timeout, a few turns of the election, and the module. */
const FIRST_RUN_MS = 2000;

export const idleCluster: Scenario = {
  name: 'idle-cluster',
  description: 'an idle cluster loses its leader silently, is partitioned, and becomes idle again',
  proof: { mutants: ['stale-beacons-confirmed'], invariants: ['S47', 'L1'] },
  scenery: { nodes: 9, takeover: 'two' },
  play(scene) {
    const all = scene.cluster.nodes;
    const dead = scene.newLeader();
    const rest = scene.others(dead);
    demandIdle(scene, all, []);

    scene.isolate(dead);
    scene.crash(dead, 'power');
    const member = rest.find(({ replica }) => replica !== undefined)!;
    const work = modulesOf(1, { kind: 'ok', durationMs: 10 });
    const key = scene.submit(work, { node: member });
    scene.until('the run to be accepted', () => scene.runIdOf(key) !== undefined, FIRST_RUN_MS, 10);
    scene.demandSuccess(key, 10_000);
    demandIdle(scene, rest, [dead]);

    scene.healAll();
    scene.boot(dead);
    demandIdle(scene, all, []);

    const leader = scene.newLeader();
    const apart = scene.others(leader).find(({ runtime }) => runtime?.host.isMember === true)!;
    scene.split([apart]);
    demandIdle(scene, scene.others(apart), [apart]);
    scene.healAll();
    const isOneCell = (): boolean => new Set(all.map(({ runtime }) => runtime?.cell)).size === 1;
    scene.until('the merge', isOneCell, 30_000, 10);
    demandIdle(scene, all, []);
  },
};

/** Waits until `nodes` are idle. For longer than a beacon lasts, each must then list `offline`. */
function demandIdle(scene: Scene, nodes: readonly SimNode[], offline: readonly SimNode[]): void {
  const isIdle = (): boolean => nodes.every(({ runtime }) => runtime?.context.idle.isIdle === true);
  scene.run(5000);
  scene.until('all nodes to be idle', isIdle, 90_000, 100);
  const wanted = offline.map(({ name }) => name).join();
  for (let round = 0; round < 5; round++) {
    scene.run(5000);
    for (const node of nodes) {
      const { process, runtime } = node.incarnation!;
      let listed = '';
      process.run(() => {
        const views = createNodeApi(runtime).nodes();
        listed = views.flatMap(({ name, state }) => (state === 'alive' ? [] : name)).join();
      });
      scene.demand(
        'S47',
        listed === wanted,
        `in an idle cluster, ${node.name} lists [${listed}] as offline instead of [${wanted}]`,
      );
    }
  }
}
