/** The standby of two nodes comes back from an older image. */
import { pairOf, TWO_NODES } from '../apart.ts';
import { putBack } from '../../faults/restores.ts';
import type { Scenario } from '../scenario.ts';
import { demandReconciled, demandReported, imageAndMoveOn } from './script.ts';

export const restoredStandby: Scenario = {
  name: 'restored-standby',
  description: 'a restored standby gets a new copy of the log',
  proof: {
    argument: 'It requires that both nodes have the same state, and that the restore is reported.',
  },
  scenery: TWO_NODES,
  play(scene) {
    const [, second] = pairOf(scene);
    const story = imageAndMoveOn(scene, second);
    putBack(scene.cluster, story.image);
    demandReconciled(scene, story);
    demandReported(scene, second);
  },
};
