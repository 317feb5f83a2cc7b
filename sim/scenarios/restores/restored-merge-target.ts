/** A merge target is restored before the node that it has imported has received its log. */
import { putBack, takeImage } from '../../faults/restores.ts';
import { pairOf, partition, send, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { demandReconciled, hasToken, putToken, runOn } from './script.ts';

export const restoredMergeTarget: Scenario = {
  name: 'restored-merge-target',
  description: 'a node merges its previous log again if the merge target has forgotten it',
  proof: { mutants: ['import-unchecked'], invariants: ['S37', 'S221', 'S225'] },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    runOn(scene, first);
    putToken(scene, 'revoked', 'a');
    partition(scene, second);
    send(scene, first, {
      type: 'delete',
      table: 'tokens',
      key: 'revoked',
      row: '',
      write: 'revoke',
    });
    const image = takeImage(second);
    scene.healAll();
    const hasLeft = (): boolean => first.runtime!.host.previous !== undefined;
    scene.until('the merge source has set its log aside', hasLeft, 30_000);
    putBack(scene.cluster, image);
    demandReconciled(scene);
    scene.demand('S221', !hasToken(scene, first, 'a'), 'a revoked token is back');
  },
};
