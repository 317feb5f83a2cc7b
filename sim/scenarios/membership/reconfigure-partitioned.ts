/**
 * Both sides of a partition change the membership while clients write to both. Elsewhere this
 * caused lost writes and two leaders (aphyr on RethinkDB 2.2.3; redisraft#17, #28). Only the side
 * with majorities of both the old and the new voters may commit its change, and its writes must
 * survive the healing.
 */
import type { Scenario } from '../scenario.ts';

export const reconfigurePartitioned: Scenario = {
  name: 'reconfigure-partitioned',
  description: 'both sides of a partition change the membership while clients write',
  proof: { mutants: ['single-majority-in-joint'], invariants: ['S10', 'S5'] },
  scenery: { nodes: 5 },
  play(scene) {
    const workload = scene.clients();
    for (let round = 0; round < 3; round += 1) {
      const [a, b, c, d, e] = scene.five();
      scene.split([a, b]);
      // The minority side proposes a set of three voters. It contains two of those three, but only
      // two of the five current voters.
      scene.call(a, (replica) =>
        replica.changeConfig(scene.members(a, b, c), scene.members(d, e), []),
      );
      scene.demand(
        'S9',
        scene.replica(a).config.outgoing.length === 5,
        'scenario setup failed: the minority has no joint configuration',
      );
      const next = scene.newLeader([c, d, e]);
      scene.call(next, (replica) =>
        replica.changeConfig(scene.members(c, d, e), scene.members(a, b), []),
      );
      const committed = scene.replica(a).raft.commitIndex;
      scene.demandNever(
        'S5',
        2000,
        () => scene.replica(a).raft.commitIndex > committed,
        'the minority committed an entry',
      );
      scene.demand(
        'L4',
        scene.replica(next).config.voters.length === 3 &&
          !scene.replica(next).raft.configChangePending,
        'the majority did not commit its membership change',
      );
      scene.healAll();
      const grown = (): boolean =>
        scene.cluster.leader()?.replica?.config.voters.length === 5 &&
        scene.leader.replica?.raft.configChangePending === false;
      scene.demandWithin(
        'L4',
        30_000,
        grown,
        'the five live members did not all become voters again',
      );
    }
    scene.demandAllIsWell(workload);
  },
};
