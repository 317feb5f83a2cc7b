/**
 * During a partition, a run of a concurrency group waits on the node that took over. A later run of
 * the same group completes on the other node.
 */
import { chain, merge, pairOf, partition, release, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';

export const overtakenApart: Scenario = {
  name: 'overtaken-apart',
  description: 'after a merge, an older run of a concurrency group does not overwrite a newer one',
  proof: { mutants: ['overtaken-run-continues'], invariants: ['S49'] },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    scene.submit(chain(10));
    partition(scene, second);
    const older = release(scene, second, chain(10));
    const newer = release(scene, first, chain(10));
    merge(scene);
    scene.demandSuccess(newer, 1000);
    scene.demand(
      'S49',
      scene.runOf(older)?.phase === 'cancelled',
      'the older run was not cancelled',
    );
    scene.demand(
      'S49',
      scene.executionsOf(older).length === 0,
      'the older run started after the newer one',
    );
  },
};
