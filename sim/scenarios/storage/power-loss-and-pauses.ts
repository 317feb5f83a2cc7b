/**
 * A follower loses power just after acknowledging entries. Pauses then force the next quorum to
 * consist of that follower and a node that lacks the entries. In nats-io/nats-server#7567 this lost
 * acknowledged messages. In Skein acknowledged entries are synced, so the follower still has them
 * and becomes leader.
 */
import type { SimNode } from '../../sim-node.ts';
import type { Scenario } from '../scenario.ts';

export const powerLossAndPauses: Scenario = {
  name: 'power-loss-and-pauses',
  description: 'a node loses its unsynced log tail while pauses determine the next quorum',
  proof: { mutants: ['reply-before-sync-append'], invariants: ['S8', 'S3'] },
  scenery: { nodes: 3, diskMeanMs: 2 },
  play(scene) {
    const workload = scene.clients();
    for (let round = 0; round < 3; round += 1) {
      const a = scene.newLeader();
      const [b, c] = scene.others(a) as [SimNode, SimNode];
      scene.cluster.pauseNode(c);
      scene.pause(700);
      const committed = scene.replica(a).raft.commitIndex;
      scene.crash(b, 'power');
      scene.cluster.pauseNode(a);
      scene.boot(b);
      scene.cluster.resumeNode(c);
      const next = scene.newLeader([b, c]);
      scene.demand(
        'S3',
        scene.replica(next).raft.commitIndex >= committed,
        `${next.name} is leader but lacks entries that ${a.name} and ${b.name} had committed`,
      );
      scene.run(500);
      scene.cluster.resumeNode(a);
      scene.run(500);
    }
    scene.demandAllIsWell(workload);
  },
};
