/**
 * All nodes lose power simultaneously, several times, while clients write. Every acknowledged run
 * must survive. In nats-io/nats-server#7564, data was lost because acknowledgements were sent
 * before the sync.
 */
import type { Scenario } from '../scenario.ts';

export const blackout: Scenario = {
  name: 'blackout',
  description: 'all nodes lose power at once; every acknowledged submit survives',
  proof: { mutants: ['ack-before-commit'], invariants: ['S8', 'S21'] },
  scenery: { nodes: 5, diskMeanMs: 2 },
  play(scene) {
    const workload = scene.clients();
    for (let round = 0; round < 3; round += 1) {
      scene.pause(500);
      scene.blackout();
      const promised = [...scene.cluster.checkers.requests.promised.values()];
      scene.pause(500);
      scene.bootAll();
      const { state } = scene.replica(scene.newLeader());
      const known = new Set([...state.runs.values()].map(({ runId }) => runId));
      const lost = promised.filter((runId) => !known.has(runId));
      scene.demand(
        'S21',
        lost.length === 0,
        `acknowledged runs were lost in the power failure: ${lost.join(' ')}`,
      );
      scene.demand(
        'S21',
        promised.length > 0,
        'scenario setup failed: no run was acknowledged before the power failed',
      );
      scene.run(1000);
    }
    scene.demandAllIsWell(workload);
  },
};
