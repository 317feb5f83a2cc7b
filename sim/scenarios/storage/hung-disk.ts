/**
 * The leader's writes hang while it keeps sending heartbeats, so no other node is elected
 * (hashicorp/raft#503, #612, #683). Here a write that takes over a second makes the leader step
 * down until its disk recovers.
 */
import type { Scenario } from '../scenario.ts';

export const hungDisk: Scenario = {
  name: 'hung-disk',
  description: "the leader's disk hangs while it keeps sending heartbeats",
  proof: { mutants: ['disk-watchdog-off'], invariants: ['L1'] },
  scenery: { nodes: 5 },
  play(scene) {
    const workload = scene.clients();
    const leader = scene.newLeader();
    const others = scene.others(leader);
    const { diskStallMs, electionMs } = scene.cluster.init.timing;
    const hangsUntil = scene.cluster.kernel.now + 12_000;
    scene.cluster.line(leader.name, 'its disk hangs');
    leader.diskFault = () => ({
      type: 'delay',
      delayMs: Math.max(0, hangsUntil - scene.cluster.kernel.now),
    });
    const another = (): boolean => scene.cluster.leader(others)?.replica?.mayPlan() === true;
    scene.demandWithin(
      'L1',
      diskStallMs + 3 * electionMs + 1000,
      another,
      `${leader.name} is still leader although its disk hangs`,
    );
    scene.demandWithin(
      'L9',
      5000,
      workload.probe(others[0]!),
      'a submit was not answered while one disk hung',
    );
    scene.demandNever(
      'L1',
      5000,
      () => scene.replica(leader).raft.role === 'leader',
      `${leader.name} became leader again although its disk hangs`,
    );
    leader.diskFault = undefined;
    scene.until('the disk to recover', () => scene.cluster.kernel.now > hangsUntil, 20_000, 10);
    scene.run(1000);
    scene.demandAllIsWell(workload);
  },
};
