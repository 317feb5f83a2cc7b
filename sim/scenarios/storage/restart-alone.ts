/**
 * All nodes lose power and restart partitioned from each other. Their logs and snapshots contain
 * every past configuration, including the first, which had a single voter. In
 * nats-io/nats-server#7850, replaying such old entries at a restart set the cluster size to 1 and
 * produced a second leader.
 */
import type { Scenario } from '../scenario.ts';

export const restartAlone: Scenario = {
  name: 'restart-alone',
  description:
    'all nodes restart partitioned from each other; none makes itself the only voter based on an old configuration',
  proof: {
    argument:
      'A node that mistook an early configuration for the latest one would elect itself at once. The scenario asserts that there is no leader and no commit while the nodes are partitioned.',
  },
  scenery: {
    nodes: 5,
    storage: {
      snapshotEntries: 40,
      snapshotLogBytesMax: 0,
      tailEntriesMax: 10,
      segmentBytes: 2000,
    },
  },
  play(scene) {
    const workload = scene.clients();
    const { cell } = scene.replica(scene.newLeader());
    scene.run(1000);
    scene.blackout();
    for (const node of scene.cluster.nodes) scene.isolate(node);
    const committed = scene.cluster.checkers.logs.history(cell).commitIndex;
    scene.bootAll();
    const alone = (): boolean =>
      scene.cluster.nodes.some(({ replica }) => replica?.raft.role === 'leader') ||
      scene.cluster.checkers.logs.history(cell).commitIndex > committed;
    scene.demandNever(
      'S1',
      8000,
      alone,
      'a partitioned node led or committed in a cell of five voters',
    );
    scene.healAll();
    scene.newLeader();
    scene.demandAllIsWell(workload);
  },
};
