/** The image is from when the node was the standby. It has got the only vote since. */
import { putBack } from '../../faults/restores.ts';
import { pairOf, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { demandReconciled, demandReported, imageAndMoveOn, runOn } from './script.ts';

export const restoredWithoutVote: Scenario = {
  name: 'restored-without-vote',
  description: 'two nodes do not each wait for the other to lead after a restore',
  proof: { mutants: ['forgotten-vote-awaited'], invariants: ['L12'] },
  // Even this setting must not keep the runs of the two nodes apart.
  scenery: { ...TWO_NODES, takeover: 'never' },
  play(scene) {
    const [first, second] = pairOf(scene);
    const story = imageAndMoveOn(scene, second);
    scene.until('the leader has left', scene.leave(first), 30_000, 10);
    scene.boot(first);
    runOn(scene, first);
    scene.run(1500);
    putBack(scene.cluster, story.image);
    demandReconciled(scene, story);
    demandReported(scene, second);
  },
};
