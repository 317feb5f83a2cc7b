/**
 * Without multicast, every node has only the address of the first one in its options. After each
 * power cut, another node stays off, and the rest must find each other.
 */
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';

export const inviterStaysOff: Scenario = {
  name: 'inviter-stays-off',
  description:
    'without multicast, the nodes find each other after a power cut, whichever one stays off',
  proof: { mutants: ['address-book-ignored'], invariants: ['L50'] },
  scenery: { nodes: 3, network: { mdns: false }, takeover: 'two' },
  play(scene) {
    for (const missing of scene.cluster.nodes) {
      scene.run(20_000);
      scene.pause(2000);
      const others = scene.others(missing);
      scene.blackout();
      scene.bootAll(others);
      scene.run(60_000);
      const node = scene.newLeader(others);
      scene.demandSuccess(
        scene.submit(modulesOf(4, { kind: 'ok', durationMs: 100 }), { node }),
        10_000,
      );
      scene.boot(missing);
    }
  },
};
