/**
 * The cell {A, B, C} grows to five voters while B is partitioned, and then A and C die (Raft thesis
 * 4.2.2). B's configuration does not include the new node D, but D needs B's vote. Membership is
 * therefore decided by the candidate's log, not by the voter's.
 */
import type { SimNode } from '../../sim-node.ts';
import type { Scenario } from '../scenario.ts';

export const voterBehind: Scenario = {
  name: 'voter-behind',
  description: 'a voter that does not know the new members must still vote for one of them',
  proof: {
    argument:
      'A voter that rejected candidates outside its own configuration would leave the two new members one vote short forever. The scenario asserts that these three nodes elect a leader.',
  },
  scenery: { nodes: 5, absent: 2 },
  play(scene) {
    const workload = scene.clients();
    const [a, b, c] = scene.three();
    const [d, e] = scene.cluster.nodes.slice(3) as [SimNode, SimNode];
    scene.isolate(b);
    for (const node of [d, e]) scene.boot(node);
    const knows = (node: SimNode): boolean =>
      node.replica?.config.voters.length === 5 && node.replica.config.outgoing.length === 0;
    scene.until(
      'the new members to learn that there are five voters',
      () => knows(d) && knows(e),
      30_000,
      0.1,
    );
    scene.blackout([a, c]);
    scene.demand(
      'S9',
      !scene.replica(b).config.voters.includes(scene.member(d)),
      'scenario setup failed: the partitioned voter already knows the new members',
    );
    scene.healAll();
    const leads = (): boolean => scene.cluster.leader([b, d, e])?.replica?.mayPlan() === true;
    scene.demandWithin(
      'L1',
      8000,
      leads,
      'no leader although three of five voters are alive; the outdated voter rejects the new members',
    );
    scene.bootAll();
    scene.demandAllIsWell(workload);
  },
};
