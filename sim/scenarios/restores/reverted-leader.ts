/** The leader of two nodes returns to a snapshot with its memory, and its log outgrows the standby's. */
import { pairOf, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { demandBothHistories, revertWithMemory, runSeveral } from './memory-snapshot.ts';

export const revertedLeader: Scenario = {
  name: 'reverted-leader',
  description: 'a leader that returns to a snapshot with memory merges with its standby',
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
        runSeveral(future, node, 'forgotten', 3);
        future.run(1500);
      },
      othersStop: 'process',
    });
    scene.run(100);
    runSeveral(scene, first, 'since', 8);
    demandBothHistories(scene, first, { common: 2, forgotten: 3, since: 8 });
  },
};
