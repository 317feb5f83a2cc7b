/** A merge target is restored between two attempts of a merge, and forgets the runs of the first. */
import { putBack, takeImage } from '../../faults/restores.ts';
import { pairOf, partition, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { demandReconciled, runOn } from './script.ts';

export const restoredMidMerge: Scenario = {
  name: 'restored-mid-merge',
  description: 'a merge sends its runs again if the target is restored before it ends',
  proof: { mutants: ['import-unchecked'], invariants: ['S37', 'S221'] },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    runOn(scene, first);
    partition(scene, second);
    runOn(scene, first);
    const image = takeImage(second);
    scene.healAll();
    const hasSentRuns = (): boolean => first.replica!.state.lineage.mergingInto !== '';
    scene.until('the merge source has sent its finished runs', hasSentRuns, 30_000, 0.1);
    putBack(scene.cluster, image);
    demandReconciled(scene);
  },
};
