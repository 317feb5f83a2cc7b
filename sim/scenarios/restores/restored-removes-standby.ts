/** A restored leader has run alone for so long that it has permanently removed its standby. */
import { pairOf, TWO_NODES } from '../apart.ts';
import { putBack } from '../../faults/restores.ts';
import type { Scenario } from '../scenario.ts';
import { demandReconciled, demandReported, imageAndMoveOn, runAlone } from './script.ts';

export const restoredRemovesStandby: Scenario = {
  name: 'restored-removes-standby',
  description: 'a standby keeps its log when a restored leader says that it was removed',
  proof: { mutants: ['removal-unchecked'], invariants: ['S221'] },
  scenery: { ...TWO_NODES, timing: { memberForgottenMs: 10_000 } },
  play(scene) {
    const [first, second] = pairOf(scene);
    const story = imageAndMoveOn(scene, first);
    const standby = scene.member(second);
    scene.blackout();
    putBack(scene.cluster, story.image);
    // A leader that compares no terms stands for messages that are lost.
    first.mutants = new Set(['terms-not-compared']);
    runAlone(scene, first, 2);
    scene.until('the standby is removed', () => scene.replica(first).evicted(standby), 90_000, 100);
    scene.healAll();
    scene.boot(second);
    scene.run(5000);
    first.mutants = undefined;
    scene.crash(first);
    demandReconciled(scene, story);
    demandReported(scene, first);
  },
};
