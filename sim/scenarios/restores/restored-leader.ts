/** Both of two nodes lose power, and the leader comes back from an older image. */
import { pairOf, TWO_NODES } from '../apart.ts';
import { putBack } from '../../faults/restores.ts';
import type { Scenario } from '../scenario.ts';
import { demandReconciled, demandReported, imageAndMoveOn } from './script.ts';

export const restoredLeader: Scenario = {
  name: 'restored-leader',
  description: 'the standby keeps its newer runs when the leader returns from an image',
  proof: { argument: 'It requires all newer runs and changes afterwards, and a report of them.' },
  scenery: TWO_NODES,
  play(scene) {
    const [first] = pairOf(scene);
    const story = imageAndMoveOn(scene, first);
    scene.blackout();
    putBack(scene.cluster, story.image);
    demandReconciled(scene, story);
    const report = demandReported(scene, first);
    scene.demand('S221', report.includes('kept 3 newer runs'), `the report is: ${report}`);
  },
};
