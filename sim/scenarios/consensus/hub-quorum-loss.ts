/**
 * A partial partition (Cloudflare, 2020-11-02; "quorum loss" in the OmniPaxos paper): all links
 * break except those to one hub. No node is fully cut off, but only the hub reaches a majority, so
 * it must become leader.
 */
import type { Scenario } from '../scenario.ts';

export const hubQuorumLoss: Scenario = {
  name: 'hub-quorum-loss',
  description: 'all nodes reach only one hub; the old leader steps down and the hub is elected',
  proof: { mutants: ['no-check-quorum'], invariants: ['L1'] },
  scenery: { nodes: 5 },
  play(scene) {
    const workload = scene.clients();
    const [a, hub, ...rest] = scene.five();
    scene.pause(500);
    for (const node of rest) scene.cut(a, node);
    for (const [at, node] of rest.entries())
      if (at + 1 < rest.length) scene.cut(node, ...rest.slice(at + 1));
    scene.demandLeader([hub]);
    const { term } = scene.replica(hub).raft;
    scene.run(5000);
    scene.demand(
      'L1',
      scene.leader === hub && scene.replica(hub).raft.term === term,
      'the only node that reaches a majority did not stay leader',
    );
    scene.healAll();
    scene.demandAllIsWell(workload);
  },
};
