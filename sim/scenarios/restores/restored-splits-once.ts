/** A restored leader has merged and leads again, and then stalls for a moment. */
import { putBack } from '../../faults/restores.ts';
import { pairOf } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { demandReconciled, imageAndMoveOn } from './script.ts';

export const restoredSplitsOnce: Scenario = {
  name: 'restored-splits-once',
  description: 'after the merge, the standby waits for a restored leader as at any other time',
  proof: { argument: 'It counts the takeovers of the standby, which needs one for the merge.' },
  scenery: { nodes: 2, takeover: 'never', timing: { stalledMs: 50_000 } },
  play(scene) {
    const [first, second] = pairOf(scene);
    const story = imageAndMoveOn(scene, first);
    let takeovers = 0;
    scene.cluster.onNote = (node, { event }) => {
      if (node === second && event === 'cell-succeeded') takeovers += 1;
    };
    putBack(scene.cluster, story.image);
    scene.boot(first);
    const leadsAgain = (): boolean =>
      takeovers > 0 && first.replica?.leads === true && first.replica.cell === second.replica?.cell;
    scene.until('the restored node leads again', () => takeovers > 1 || leadsAgain(), 40_000, 1);
    scene.run(1000);
    scene.isolate(first);
    scene.run(10_000);
    scene.demand('L12', takeovers === 1, `${second.name} has taken over ${takeovers} times`);
    demandReconciled(scene, story);
  },
};
