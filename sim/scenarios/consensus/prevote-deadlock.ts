/**
 * A node with a long log and a low term is rejected for its term, and one with a short log and a
 * high term is rejected for its log (databendlabs/openraft#1796, etcd-io/etcd#8243, #8501). Here
 * the PreVote reply carries the term, and the candidate adopts it. The scenario is repeated during
 * a membership change.
 */
import type { SimNode } from '../../sim-node.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';

export const prevoteDeadlock: Scenario = {
  name: 'prevote-deadlock',
  description:
    'a long log with a low term meets a short log with a high term, also during a membership change',
  proof: { mutants: ['no-term-adoption'], invariants: ['L1'] },
  scenery: { nodes: 4, network: { cutNoticedMinMs: 100, cutNoticedMaxMs: 200 } },
  play(scene) {
    const workload = scene.clients();
    meet(scene, false);
    scene.run(2000);
    meet(scene, true);
    scene.demandAllIsWell(workload);
  },
};

function meet(scene: Scene, changing: boolean): void {
  const a = scene.newLeader();
  const { config } = scene.replica(a);
  const [b, c] = config.voters
    .filter((member) => member !== scene.member(a))
    .map((member) => scene.nodeOf(member)) as [SimNode, SimNode];
  const d = scene.others(a, b, c)[0] as SimNode;
  // C misses entries that B has. Then the old leader gets C's vote in a new term that B never
  // learns of.
  scene.cut(c, a, b, d);
  scene.run(300);
  scene.isolate(b);
  // During the membership change D stays connected to the old leader, which could otherwise neither
  // campaign nor win.
  if (changing)
    scene.call(a, (replica) => replica.changeConfig(scene.members(a, b, d), scene.members(c), []));
  else scene.cut(d, a);
  scene.until('the old leader to step down', () => scene.replica(a).raft.role !== 'leader');
  const { term } = scene.replica(a).raft;
  scene.heal(c, a);
  scene.until(
    'a new term to reach the node with the short log',
    () => scene.replica(c).raft.term > term,
    10_000,
    0.02,
  );
  scene.crash(a, 'power');
  scene.heal(b, c, d);
  scene.heal(c, d);
  scene.demandLeader([b, c, d]);
  scene.boot(a);
  scene.healAll();
  scene.newLeader();
}
