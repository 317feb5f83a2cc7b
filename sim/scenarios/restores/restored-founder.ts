/** The founder comes back from before anyone joined, and the others have long replaced it. */

import { putBack, takeImage } from '../../faults/restores.ts';
import type { Scenario } from '../scenario.ts';
import { demandReconciled, demandReported, runAlone, runOn } from './script.ts';

export const restoredFounder: Scenario = {
  name: 'restored-founder',
  description: 'a founder that knows no other member leaves the cell ID to the others, and merges',
  proof: { mutants: ['terms-not-compared'], invariants: ['L12'] },
  scenery: { nodes: 4, absent: 3, takeover: 'two' },
  play(scene) {
    const founder = scene.newLeader();
    runOn(scene, founder);
    const image = takeImage(founder);
    scene.bootAll();
    scene.until(
      'all nodes are members',
      () => scene.cluster.nodes.every(({ runtime }) => runtime!.host.isMember),
      30_000,
      10,
    );
    runOn(scene, founder);
    const hasLeft = scene.leave(founder);
    scene.until('the founder has left', hasLeft, 30_000, 10);
    runOn(scene, scene.newLeader(scene.others(founder)));
    putBack(scene.cluster, image);
    runAlone(scene, founder, 2);
    demandReconciled(scene);
    demandReported(scene, founder);
  },
};
