/** The image has the previous version of Skein too, which does not compare terms. */
import { featureLevels, LEVEL } from '../../../src/core/cell/spec/level.ts';
import { chain, pairOf, TWO_NODES } from '../apart.ts';
import { putBack } from '../../faults/restores.ts';
import type { Scenario } from '../scenario.ts';
import { demandReconciled, demandReported, imageAndMoveOn, runOn } from './script.ts';

const OLD_LEVEL = featureLevels.termHistory - 1;

export const restoredOldVersion: Scenario = {
  name: 'restored-old-version',
  description: 'no run is lost when a restored leader cannot notice the restore itself',
  proof: {
    mutants: ['taken-id-shared', 'committed-entries-given-up'],
    invariants: ['S221', 'S222'],
  },
  scenery: { ...TWO_NODES, level: OLD_LEVEL },
  play(scene) {
    const [first, second] = pairOf(scene);
    const story = imageAndMoveOn(scene, first);
    scene.blackout();
    putBack(scene.cluster, story.image);
    second.level = LEVEL;
    scene.isolate(first);
    scene.boot(first);
    for (let count = 0; count < 40; count += 1) scene.submit(chain(1), { node: first });
    runOn(scene, first);
    scene.healAll();
    scene.boot(second);
    scene.run(20_000);
    scene.crash(first);
    first.level = LEVEL;
    demandReconciled(scene, story);
    demandReported(scene, first);
  },
};
