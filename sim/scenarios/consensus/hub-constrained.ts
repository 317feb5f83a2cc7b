/**
 * The OmniPaxos paper's "constrained election": the only node that reaches a majority (the hub)
 * lacks committed entries, and the nodes that have them reach only the hub. Raft's log rule then
 * allows no leader, and the hub must not become one. Healing one more link allows an election.
 */
import type { Scenario } from '../scenario.ts';

export const hubConstrained: Scenario = {
  name: 'hub-constrained',
  description:
    'only a node that lacks entries reaches a majority; there is no leader until one more link heals',
  proof: { mutants: ['vote-without-log-check'], invariants: ['S3'] },
  scenery: { nodes: 5 },
  play(scene) {
    const workload = scene.clients();
    const [a, hub, b, c, d] = scene.five();
    scene.isolate(hub);
    scene.run(1500);
    scene.crash(a, 'power');
    scene.cut(b, c, d);
    scene.cut(c, d);
    scene.heal(hub, b, c, d);
    scene.demandNever(
      'S3',
      6000,
      () => scene.replica(hub).raft.role === 'leader',
      'the hub became leader although it lacks committed entries',
    );
    scene.heal(b, c);
    scene.run(4000);
    scene.demandLeader([b, c]);
    scene.boot(a);
    scene.healAll();
    scene.demandAllIsWell(workload);
  },
};
