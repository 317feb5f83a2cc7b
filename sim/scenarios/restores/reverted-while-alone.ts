/** The snapshot is from a time when the standby was stopped, so the reverted leader loses no contact. */
import { pairOf, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { demandBothHistories, revertWithMemory, runSeveral } from './memory-snapshot.ts';

export const revertedWhileAlone: Scenario = {
  name: 'reverted-while-alone',
  description: 'a snapshot with memory is noticed although it was taken while the standby was off',
  proof: { mutants: ['term-not-renewed'], invariants: ['S15', 'S221', 'L2', 'L12'] },
  scenery: TWO_NODES,
  play(scene) {
    const first = revertWithMemory(scene, {
      scenery: TWO_NODES,
      before(stage) {
        const [leader, standby] = pairOf(stage);
        runSeveral(stage, leader, 'common', 2);
        stage.run(1500);
        stage.until('the standby has left', stage.leave(standby), 30_000, 1);
        stage.run(5000);
        return leader;
      },
      forgotten(future, node) {
        runSeveral(future, node, 'forgotten', 3);
        future.bootAll();
        future.run(10_000);
      },
      othersStop: 'power',
    });
    runSeveral(scene, first, 'since', 10);
    const report = demandBothHistories(scene, first, { common: 2, forgotten: 3, since: 10 });
    scene.demand('S221', report.includes('10 runs that it had accepted since'), report);
  },
};
