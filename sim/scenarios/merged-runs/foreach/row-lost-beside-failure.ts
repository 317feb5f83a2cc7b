/** The artifact of a healthy row is lost after another row has failed its stage. */
import { isRunFinal } from '../../../../src/core/cell/state/state.ts';
import { outputOf } from '../../../workload/behaviour.ts';
import { cidsOf } from '../../../workload/files.ts';
import { chain, pairOf, TWO_NODES } from '../../apart.ts';
import type { Scenario } from '../../scenario.ts';
import { itemOf, OUTPUT, rowOf, stages } from './stages.ts';

export const rowLostBesideFailure: Scenario = {
  name: 'row-lost-beside-failure',
  description: 'the lost artifact of a healthy row is rebuilt, although its stage has failed',
  proof: { argument: 'Without `goesByRow` in `isLeftOver`, the row runs without its input.' },
  scenery: TWO_NODES,
  play(scene) {
    pairOf(scene);
    const [trim, align] = stages(['ok 1000', 'fail 1000'], 1000, 1000);
    const pause = { ...chain(20_000)[0]!, name: 'pause', timeoutMs: 0 };
    const key = scene.submit([trim!, { ...align!, needs: [0, 2], effectful: true }, pause]);
    scene.until('the failure', () => scene.runOf(key)?.modules[0]!.phase === 'failed', 15_000);
    for (const { blobs } of scene.cluster.nodes)
      for (const cid of cidsOf('m0', OUTPUT, outputOf('m0', {}, rowOf('ok 1000', 0))))
        blobs.lose(cid);
    scene.until('the end', () => isRunFinal(scene.runOf(key)!.phase), 400_000);
    const phases = [0, 1].map((row) => itemOf(scene, key, 1, row)!.phase).join();
    scene.demand('S245', phases === 'succeeded,skipped', `the second stage has ${phases}`);
    scene.demand('S245', itemOf(scene, key, 0, 0)!.generation === 2, 'the row was not rebuilt');
    scene.demand('S18', scene.runOf(key)!.phase === 'failed', 'the run did not fail');
  },
};
