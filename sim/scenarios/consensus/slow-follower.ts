/**
 * A follower whose disk takes seconds per write stays connected and replies late, so the leader
 * keeps replicating to it. Its unacknowledged entries must stay within the window (S26), and it
 * must catch up when its disk recovers.
 */
import type { Scenario } from '../scenario.ts';

export const slowFollower: Scenario = {
  name: 'slow-follower',
  description: "a slow follower does not exhaust the leader's memory",
  proof: { mutants: ['window-unbounded'], invariants: ['S26'] },
  scenery: {
    nodes: 3,
    network: { bytesPerMs: 200, cutNoticedMinMs: 60_000, cutNoticedMaxMs: 60_001 },
  },
  play(scene) {
    const [a, slow] = scene.three();
    scene.cluster.line(slow.name, 'its disk takes 3 s for each operation');
    slow.diskFault = () => ({ type: 'delay', delayMs: 3000 });
    const workload = scene.busy();
    scene.run(6000);
    scene.demand(
      'S26',
      scene.replica(slow).raft.lastIndex <= scene.replica(a).raft.lastIndex && scene.leader === a,
      'a slow follower caused a change of leader',
    );
    slow.diskFault = undefined;
    workload.stop();
    const caughtUp = (): boolean =>
      slow.replica !== undefined &&
      slow.replica.raft.commitIndex >= scene.replica(a).raft.commitIndex;
    scene.demandWithin('L6', 30_000, caughtUp, `${slow.name} did not catch up`);
    scene.demandAllIsWell(workload);
  },
};
