/**
 * A long synchronous computation or garbage collection blocks the leader (tarantool/tarantool#7512,
 * redisraft#19), and the others elect a new one. The old leader resumes with queued reads and
 * submits and still considers itself leader. It must neither serve a stale read nor plan.
 */
import type { Scenario } from '../scenario.ts';

export const blockedLeader: Scenario = {
  name: 'blocked-leader',
  description: "the leader's event loop is blocked for seconds and then handles stale requests",
  proof: { mutants: ['read-unconfirmed'], invariants: ['S23'] },
  scenery: { nodes: 5 },
  play(scene) {
    const workload = scene.clients();
    const old = scene.newLeader();
    const { term } = scene.replica(old).raft;
    scene.pause(300);
    scene.cluster.pauseNode(old);
    scene.call(old, (replica) => replica.readIndex(() => undefined));
    scene.newLeader(scene.others(old));
    scene.run(2000);
    scene.cluster.resumeNode(old);
    const plans = (): boolean =>
      scene.replica(old).raft.term === term && scene.replica(old).mayPlan();
    scene.demandNever('S25', 500, plans, `${old.name} planned in term ${term}, which has ended`);
    scene.demandAllIsWell(workload);
  },
};
