/** A restored leader has run alone for so long that it can only send a snapshot. */
import { pairOf, TWO_NODES } from '../apart.ts';
import { putBack } from '../../faults/restores.ts';
import type { Scenario } from '../scenario.ts';
import { demandReconciled, imageAndMoveOn, runAlone } from './script.ts';

export const restoredSendsSnapshot: Scenario = {
  name: 'restored-sends-snapshot',
  description: 'a standby refuses a snapshot that lacks its committed entries',
  proof: { mutants: ['snapshot-unchecked'], invariants: ['S221'] },
  scenery: { ...TWO_NODES, storage: { snapshotEntries: 20, tailEntriesMax: 5 } },
  play(scene) {
    const [first] = pairOf(scene);
    const story = imageAndMoveOn(scene, first);
    scene.blackout();
    putBack(scene.cluster, story.image);
    // A leader that compares no terms stands for messages that are lost.
    first.mutants = new Set(['terms-not-compared']);
    runAlone(scene, first, 40);
    demandReconciled(scene, story);
  },
};
