/**
 * One-way partitions (TigerBeetle's blog, 2023-07-06). A follower that cannot receive keeps
 * requesting votes, but is rejected and disturbs no other node. A leader that cannot receive keeps
 * sending heartbeats, and must step down because it gets no replies.
 */
import type { Scenario } from '../scenario.ts';

export const oneWayLink: Scenario = {
  name: 'one-way-link',
  description:
    'a node can send but not receive; as a follower it disturbs no election, and as a leader it steps down',
  proof: { mutants: ['no-prevote'], invariants: ['L10'] },
  scenery: { nodes: 5 },
  play(scene) {
    const workload = scene.clients();
    const [a, b, ...rest] = scene.five();
    scene.cluster.checkers.stability.demand(
      'L10',
      'only one follower cannot receive from the others',
      scene.cluster.nodes,
    );
    for (const node of [a, ...rest]) scene.cutOneWay(node, b);
    scene.run(8000);
    scene.healAll();
    scene.run(4000);
    scene.cluster.checkers.stability.release();
    const leader = scene.newLeader();
    for (const node of scene.others(leader)) scene.cutOneWay(node, leader);
    scene.demandLeader(scene.others(leader));
    scene.run(3000);
    scene.healAll();
    scene.demandAllIsWell(workload);
  },
};
