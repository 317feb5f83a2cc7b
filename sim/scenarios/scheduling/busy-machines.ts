/**
 * On fully loaded machines a process may wait half a second or more for the CPU. Its clock keeps
 * running, so deadlines stay valid: no leader may resign and no effectful module may be killed.
 */
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';

const WAITS_MS = 700;
const ROUNDS = 20;

export const busyMachines: Scenario = {
  name: 'busy-machines',
  description:
    'each node in turn is starved of CPU for over half an election timeout; the leader does not change',
  proof: {
    argument:
      'If nodes could not distinguish a late turn from a stopped clock, all three would resign in turn and hold off campaigning, leaving no leader.',
  },
  scenery: { nodes: 3 },
  play(scene) {
    const workload = scene.clients();
    const leader = scene.newLeader();
    const { term } = scene.replica(leader).raft;
    const key = scene.submit(modulesOf(6, { kind: 'ok', durationMs: 5000 }, { effectful: true }));
    for (let round = 0; round < ROUNDS; round += 1) {
      for (const node of scene.cluster.nodes) {
        scene.cluster.pauseNode(node);
        scene.run(WAITS_MS);
        scene.cluster.resumeNode(node);
      }
    }
    scene.demand(
      'L1',
      scene.replica(leader).raft.term === term && scene.leader === leader,
      () =>
        `${leader.name} lost leadership: the term changed from ${term} to ${scene.replica(leader).raft.term}`,
    );
    scene.demandSuccess(key, 1000);
    scene.demand(
      'S20',
      scene.executionsOf(key).every(({ end }) => end !== 'stopped'),
      'an effectful module was killed although its node was only delayed',
    );
    scene.demandAllIsWell(workload);
  },
};
