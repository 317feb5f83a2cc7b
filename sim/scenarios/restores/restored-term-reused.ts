/** The leader was stopped for its image. After the restore, its next term has been used before. */
import { pairOf, TWO_NODES } from '../apart.ts';
import { putBack } from '../../faults/restores.ts';
import type { Scenario } from '../scenario.ts';
import { demandReconciled, demandReported, imageAndMoveOn, runAlone, runOn } from './script.ts';

export const restoredTermReused: Scenario = {
  name: 'restored-term-reused',
  description: 'a restored leader does not use a term for the second time',
  proof: { mutants: ['terms-not-skipped'], invariants: ['S15', 'S221', 'S222', 'L2', 'L12'] },
  scenery: TWO_NODES,
  play(scene) {
    const [first] = pairOf(scene);
    const story = imageAndMoveOn(scene, first, () => {
      scene.crash(first, 'power');
      scene.boot(first);
      runOn(scene, first);
    });
    putBack(scene.cluster, story.image);
    // Its log grows beyond the standby's, so that only the terms can tell the two apart.
    runAlone(scene, first, 12);
    demandReconciled(scene, story);
    demandReported(scene, first);
  },
};
