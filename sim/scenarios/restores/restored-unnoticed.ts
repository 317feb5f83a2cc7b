/** The nodes do not compare terms at first, so the rules behind that comparison must keep the runs. */
import { chain, pairOf, TWO_NODES } from '../apart.ts';
import { putBack } from '../../faults/restores.ts';
import type { Scenario } from '../scenario.ts';
import { demandReconciled, demandReported, imageAndMoveOn, runOn, compareTerms } from './script.ts';

export const restoredUnnoticed: Scenario = {
  name: 'restored-unnoticed',
  description: 'no run is lost when a restored leader cannot notice the restore itself',
  proof: {
    mutants: ['taken-id-shared', 'committed-entries-given-up'],
    invariants: ['S221', 'S222'],
  },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    const story = imageAndMoveOn(scene, first);
    scene.blackout();
    compareTerms(scene, false);
    putBack(scene.cluster, story.image);
    scene.isolate(first);
    scene.boot(first);
    for (let count = 0; count < 40; count += 1) scene.submit(chain(1), { node: first });
    runOn(scene, first);
    scene.healAll();
    scene.boot(second);
    scene.run(20_000);
    scene.crash(first);
    compareTerms(scene, true);
    demandReconciled(scene, story);
    demandReported(scene, first);
  },
};
