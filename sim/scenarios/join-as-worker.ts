/** A cluster that already has five voters and two standbys gives a joining node no log. */
import type { Scenario } from './scenario.ts';
import { demandReleased, keepsLog, twoClusters } from './two-clusters.ts';

export const joinAsWorker: Scenario = {
  name: 'join-as-worker',
  number: 'near',
  tells: 'a node joins a large cluster and gets no log: it removes the old one after a minute',
  proof: { argument: 'The story waits until the kept log is there, and then until it is gone.' },
  scenery: { nodes: 8, absent: 1, takeover: 'two' },
  play(scene) {
    const { junior } = twoClusters(scene);
    scene.healAll();
    scene.until('the old log being kept', () => keepsLog(junior.leader), 20_000, 10);
    demandReleased(scene, 70_000);
  },
};
