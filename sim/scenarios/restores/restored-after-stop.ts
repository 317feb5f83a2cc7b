/** The leader is stopped cleanly for its restore, and so has handed its vote to the standby. */
import { putBack } from '../../faults/restores.ts';
import { pairOf, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { demandReconciled, demandReported, imageAndMoveOn } from './script.ts';

export const restoredAfterStop: Scenario = {
  name: 'restored-after-stop',
  description: 'two nodes that each believe to have the only vote merge after a restore',
  proof: { argument: 'It requires all newer runs and changes afterwards, and a report of them.' },
  scenery: TWO_NODES,
  play(scene) {
    const [first] = pairOf(scene);
    const story = imageAndMoveOn(scene, first);
    scene.until('the leader has left', scene.leave(first), 30_000, 10);
    putBack(scene.cluster, story.image);
    demandReconciled(scene, story);
    const report = demandReported(scene, first);
    scene.demand('S221', report.includes('kept 3 newer runs'), `the report is: ${report}`);
  },
};
