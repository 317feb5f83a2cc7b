/** The connection of a reverted leader stays open, so it accepts a run in its old term. */
import { pairOf, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { demandBothHistories, revertWithMemory, runSeveral } from './memory-snapshot.ts';

export const revertedUnawares: Scenario = {
  name: 'reverted-unawares',
  description: 'a reverted leader keeps the run that it accepted before it missed its standby',
  proof: { mutants: ['term-not-renewed'], invariants: ['S15', 'S221', 'L2', 'L12'] },
  scenery: TWO_NODES,
  play(scene) {
    const first = revertWithMemory(scene, {
      scenery: TWO_NODES,
      before(stage) {
        runSeveral(stage, pairOf(stage)[0], 'common', 2);
        return stage.leader;
      },
      forgotten(future, node) {
        // These are more than fit into the time until the silence is noticed.
        runSeveral(future, node, 'forgotten', 15);
        future.run(1500);
      },
      othersStop: 'power',
    });
    runSeveral(scene, first, 'since', 25);
    const report = demandBothHistories(scene, first, { common: 2, forgotten: 15, since: 25 });
    scene.demand('S221', report.includes('25 runs that it had accepted since'), report);
  },
};
