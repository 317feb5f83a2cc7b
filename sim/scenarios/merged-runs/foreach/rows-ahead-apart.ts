/** One side of a partition takes a row further, while its first stage is open on both. */
import { ordinaryModule } from '../../../../src/core/cell/spec/policy.ts';
import { merge, pairOf, partition, TWO_NODES } from '../../apart.ts';
import type { Scenario } from '../../scenario.ts';
import { countExecutions, stages } from './stages.ts';

export const rowsAheadApart: Scenario = {
  name: 'rows-ahead-apart',
  description: 'a merge keeps the later stages of a row while the first stage is still open',
  proof: { argument: 'If `takeResults` compares whole stages, the second stage runs again.' },
  scenery: TWO_NODES,
  play(scene) {
    const [, second] = pairOf(scene);
    const [trim, align] = stages(['ok 20000', 'ok 200000'], 0, 1000);
    // A module with a limit waits on the side that takes over, whose record the merge keeps.
    const policy = { ...ordinaryModule, limits: [{ key: 'gpu', max: 1 }] };
    const key = scene.submit([trim!, { ...align!, policy }]);
    partition(scene, second);
    scene.run(70_000);
    scene.demand('L2', countExecutions(scene, key, 'm1[0]') === 1, 'the fast row has waited');
    merge(scene);
    scene.demandSuccess(key, 400_000);
    scene.demand('S18', countExecutions(scene, key, 'm1[0]') === 1, 'a finished row ran again');
  },
};
