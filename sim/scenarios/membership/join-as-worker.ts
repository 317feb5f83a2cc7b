/**
 * A node joins a cluster that already has five voters and two standbys, so it becomes a worker and
 * receives no log.
 */
import type { Scenario } from '../scenario.ts';
import { demandReleased, keepsLog, twoClusters } from '../two-clusters.ts';

export const joinAsWorker: Scenario = {
  name: 'join-as-worker',
  description:
    'a node joins a large cluster as a worker and deletes its previous log after a minute',
  proof: {
    argument: 'The scenario waits until the previous log exists, and then until it is deleted.',
  },
  scenery: { nodes: 8, absent: 1, takeover: 'two' },
  play(scene) {
    const { junior } = twoClusters(scene);
    scene.healAll();
    scene.until('the previous log to be set aside', () => keepsLog(junior.leader), 20_000, 10);
    demandReleased(scene, 70_000);
  },
};
