/**
 * The nodes form a chain A – B – C, where A leads and the link A – C is broken. In the OmniPaxos
 * paper's "chained" case, the two ends depose each other forever. Here B still hears the leader and
 * rejects C's PreVote, so leadership is stable.
 */
import type { Scenario } from '../scenario.ts';

export const hubChained: Scenario = {
  name: 'hub-chained',
  description: 'three nodes form a chain; the far end does not depose the leader',
  proof: { mutants: ['no-prevote'], invariants: ['L10'] },
  scenery: { nodes: 3 },
  play(scene) {
    const workload = scene.clients();
    const [a, , c] = scene.three();
    scene.pause(500);
    scene.cluster.checkers.stability.demand(
      'L10',
      'only the link between the ends of the chain is broken',
      scene.cluster.nodes,
    );
    scene.cut(a, c);
    scene.run(10_000);
    scene.healAll();
    scene.run(3000);
    scene.cluster.checkers.stability.release();
    scene.demandAllIsWell(workload);
  },
};
