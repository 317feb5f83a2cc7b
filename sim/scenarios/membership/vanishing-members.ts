/**
 * Two standbys that are replacing two voters die permanently during the joint configuration
 * (tikv/raft-rs#192). Both majorities still exist, so the change must complete and the dead nodes
 * be replaced. Then a leader removes itself from the configuration while partitioned with a
 * minority (scylladb/scylladb#10618, nats-io/nats-server#7600).
 */
import type { Scenario } from '../scenario.ts';

export const vanishingMembers: Scenario = {
  name: 'vanishing-members',
  description:
    'new voters die during a joint configuration; a leader removes itself during a partition',
  proof: { mutants: ['joint-not-finished'], invariants: ['L1', 'L4'] },
  scenery: { nodes: 7 },
  play(scene) {
    const workload = scene.clients();
    const withStandbys = (): boolean => scene.newLeader().replica?.config.standbys.length === 2;
    scene.until('two standbys', withStandbys, 30_000, 100);
    const a = scene.newLeader();
    const { voters, standbys } = scene.replica(a).config;
    const [dropped, kept] = [
      voters.filter((member) => member !== scene.member(a)).slice(0, 2),
      voters.filter((member) => member === scene.member(a)),
    ];
    const stay = voters.filter((member) => !dropped.includes(member) && !kept.includes(member));
    const vanished = standbys.map((member) => scene.nodeOf(member));
    scene.call(a, (replica) => replica.changeConfig([...kept, ...stay, ...standbys], dropped, []));
    scene.demand(
      'S9',
      scene.replica(a).config.outgoing.length === 5,
      'scenario setup failed: there is no joint configuration',
    );
    for (const node of vanished) scene.crash(node, 'power');
    const final = (): boolean =>
      scene.cluster.leader()?.replica?.raft.configChangePending === false;
    scene.demandWithin(
      'L4',
      3000,
      final,
      'the joint configuration did not complete although both majorities are alive',
    );

    const leader = scene.newLeader();
    const living = scene
      .replica(leader)
      .config.voters.map((member) => scene.nodeOf(member))
      .filter((node) => node.state === 'up' && node !== leader);
    scene.split([leader, living[0]!]);
    scene.call(leader, (replica) => replica.changeConfig(scene.members(...living), [], []));
    scene.run(3000);
    scene.healAll();
    scene.demandAllIsWell(workload, new Map(vanished.map((node) => [node, 'dead'])));
  },
};
