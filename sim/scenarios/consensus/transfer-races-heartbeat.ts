/**
 * A leadership transfer races with the old leader's last heartbeats (canonical/raft#203). A
 * follower that has just received a heartbeat must still vote, because the leader requested the
 * transfer. Each transfer must take exactly one term.
 */
import type { Scenario } from '../scenario.ts';

export const transferRacesHeartbeat: Scenario = {
  name: 'transfer-races-heartbeat',
  description: 'leadership is transferred at a random moment between two heartbeats',
  proof: { mutants: ['transfer-respects-lease'], invariants: ['L1'] },
  scenery: { nodes: 3, network: { delayMinMs: 5, delayJitterMs: 3 } },
  play(scene) {
    const workload = scene.clients();
    for (let round = 0; round < 8; round += 1) {
      const leader = scene.newLeader();
      const { term } = scene.replica(leader).raft;
      const target = scene.others(leader)[round % 2]!;
      scene.pause(scene.cluster.init.timing.heartbeatMs);
      scene.call(leader, (replica) => replica.transfer(scene.member(target)));
      const leads = (): boolean => scene.replica(target).mayPlan();
      scene.demandWithin(
        'L1',
        300,
        leads,
        `${target.name} did not become leader after the transfer`,
      );
      scene.demand(
        'L1',
        scene.replica(target).raft.term === term + 1,
        () => `one leadership transfer took ${scene.replica(target).raft.term - term} terms`,
      );
      scene.run(500);
    }
    scene.demandAllIsWell(workload);
  },
};
