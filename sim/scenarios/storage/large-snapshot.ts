/**
 * A returning follower receives a snapshot of over a megabyte on a slow link, which takes many
 * windows of chunks. Heartbeats use a separate stream, so no election may happen and clients must
 * still be served.
 */
import { bigRun } from '../big-run.ts';
import type { Scenario } from '../scenario.ts';

export const largeSnapshot: Scenario = {
  name: 'large-snapshot',
  description: 'a snapshot that takes seconds to transfer delays neither heartbeats nor clients',
  proof: {
    argument:
      'If the snapshot shared a stream with the heartbeats, the followers would elect a new leader, which L10 detects. The scenario also asserts that the follower catches up, which requires the complete snapshot.',
  },
  scenery: {
    nodes: 3,
    storage: {
      snapshotEntries: 30,
      snapshotLogBytesMax: 0,
      tailEntriesMax: 0,
      segmentBytes: 100_000,
    },
  },
  play(scene) {
    const { network } = scene.cluster;
    const workload = scene.clients();
    const [a, laggard] = scene.three();
    scene.crash(laggard, 'power');
    for (let i = 0; i < 8; i += 1) {
      scene.submit(bigRun());
      scene.run(300);
    }
    scene.run(1000);
    scene.demand('L6', scene.newLeader() === a, 'scenario setup failed: the leader changed');
    const before = scene.cluster.snapshotMessages;
    scene.cluster.checkers.stability.demand(
      'L10',
      'only a snapshot is being transferred',
      scene.cluster.nodes,
    );
    // At this rate a megabyte takes seven seconds.
    network.options = { ...network.options, bytesPerMs: 150 };
    scene.boot(laggard);
    // This scenario keeps no log entries behind a snapshot, so the follower can catch up only after
    // the workload stops.
    scene.run(8000);
    workload.stop();
    const there = (): boolean =>
      scene.cluster.snapshotMessages > before + 8 &&
      laggard.replica !== undefined &&
      laggard.replica.raft.commitIndex >= scene.replica(a).raft.commitIndex - 5;
    scene.demandWithin('L6', 60_000, there, `${laggard.name} did not receive the snapshot`);
    scene.cluster.checkers.stability.release();
    scene.demandAllIsWell(workload);
  },
};
