/** An effect uses a row whose result differs on the other side of a partition. */
import { producersOf } from '../../../../src/core/cell/state/foreach.ts';
import type { SimNode } from '../../../sim-node.ts';
import { UNIQUE_FILES_VARIABLE } from '../../../workload/behaviour.ts';
import { merge, pairOf, partition, TWO_NODES } from '../../apart.ts';
import type { Scenario } from '../../scenario.ts';
import { countExecutions, OUTPUT, stages } from './stages.ts';

export const rowUsedApart: Scenario = {
  name: 'row-used-apart',
  description: 'a merge keeps the result of a row that an effect has used while its stage is open',
  proof: { argument: 'If `resultsDiffer` compares whole stages, the used result is dropped.' },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    const [trim, deploy] = stages(['ok 20000', 'ok 200000'], 0, 1000);
    const key = scene.submit([
      { ...trim!, env: { [UNIQUE_FILES_VARIABLE]: '1' } },
      { ...deploy!, effectful: true },
    ]);
    const artifactOn = (node: SimNode): string | undefined =>
      producersOf(scene.runOf(key, node)!, 0)[0]!.outcome?.files?.[OUTPUT]?.cid;
    partition(scene, second);
    scene.run(70_000);
    const used = artifactOn(first);
    scene.demand('L2', countExecutions(scene, key, 'm1[0]') === 1, 'the fast row has waited');
    scene.demand('L2', ![used, undefined].includes(artifactOn(second)), 'no result differs');
    merge(scene);
    scene.demandSuccess(key, 400_000);
    scene.demand('S19', artifactOn(scene.leader) === used, 'the used result was dropped');
    scene.demand('S20', countExecutions(scene, key, 'm1[0]') === 1, 'the effect ran twice');
  },
};
