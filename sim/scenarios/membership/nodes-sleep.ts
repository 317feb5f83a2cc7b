/**
 * Five nodes become idle together, and all but one go to sleep. Waiting work wakes as many as it
 * needs. When the packets are lost, the attempts are bounded and `--on-backlog` takes over.
 */
import { WAKES_MAX } from '../../../src/features/elastic/core/wake.ts';
import { createNodeApi } from '../../../src/runtime/node-api.ts';
import { modulesOf } from '../../workload/modules.ts';
import { addReceiver } from '../../workload/notifying.ts';
import { Sleeping } from '../../workload/sleeping.ts';
import { urlOf } from '../../checkers/automation/notifications.ts';
import { send } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';

export const nodesSleep: Scenario = {
  name: 'nodes-sleep',
  description: 'all nodes become idle together; one stays awake, and wakes the others for work',
  proof: { mutants: ['voter-sleeps'], invariants: ['S98'] },
  scenery: { nodes: 5, slots: 1, takeover: 'two' },
  play(scene) {
    const sleeping = equipAll(scene);
    send(scene, scene.leader, addReceiver(scene.leader, 'ops', ['offline']));
    sleeping.idle.afterMs = 5000;
    scene.until('four nodes to sleep', () => sleeping.asleep.size === 4, 120_000, 100);
    scene.run(70_000);
    const { leader } = scene;
    const { health } = createNodeApi(leader.runtime!).status();
    const alerts = scene.cluster.receivers.accepted(urlOf('ops')).length;
    scene.demand('S98', sleeping.told.length === 4, 'the last node was asked to sleep');
    scene.demand('S74', alerts === 0 && health.code === 'healthy', health.summary);

    const work = (count: number): string =>
      scene.submit(
        modulesOf(count, { kind: 'ok', durationMs: 2_000_000 }, { timeoutMs: 9_000_000 }),
      );
    const first = work(3);
    scene.until('three modules to start', () => scene.executionsOf(first).length === 3, 20_000, 50);
    scene.run(20_000);
    const counts = (): string => `${sleeping.packets.length} ${sleeping.backlogs.length}`;
    scene.demand('S74', counts() === '2 0', `packets and commands for two modules: ${counts()}`);

    // A change of leader must neither reset the attempts nor cut the cool-down short.
    sleeping.losesPackets = true;
    const second = work(1);
    scene.run(40_000);
    transferLeadership(scene);
    scene.until('the backlog command', () => sleeping.backlogs.length === 1, 300_000, 100);
    transferLeadership(scene);
    scene.run(30_000);
    const expected = `${2 + 2 * WAKES_MAX} 1`;
    scene.demand('S74', counts() === expected, `packets and commands in vain: ${counts()}`);
    for (const node of sleeping.asleep) sleeping.wake(node);
    scene.until('a woken node to work', () => scene.executionsOf(second).length === 1, 10_000, 50);
  },
};

/** Restarts the nodes one by one with the options for elastic capacity. */
export function equipAll(scene: Scene): Sleeping {
  const sleeping = new Sleeping(scene.cluster);
  for (const node of scene.cluster.nodes) {
    sleeping.equip(node);
    scene.crash(node);
    scene.boot(node);
    scene.run(4000);
  }
  return sleeping;
}

function transferLeadership(scene: Scene): void {
  const [before, next] = scene.three();
  scene.call(before, (replica) => replica.transfer(scene.member(next)));
  scene.until('another leader', () => scene.cluster.leader() === next, 5000, 10);
}
