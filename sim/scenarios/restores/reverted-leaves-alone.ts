/** The only new term is on the standby's branch, which must not be taken for the later one. */
import type { Scenario } from '../scenario.ts';
import { playPausedSnapshot, YIELDING_PAIR } from './paused-snapshot.ts';

export const revertedLeavesAlone: Scenario = {
  name: 'reverted-leaves-alone',
  description: 'of two nodes, only the reverted leader leaves the cell and reports a restore',
  proof: { mutants: ['term-not-renewed'], invariants: ['S15', 'S221', 'L2', 'L12'] },
  scenery: YIELDING_PAIR,
  play(scene) {
    const first = playPausedSnapshot(scene, { runsSince: 12, restarts: false });
    const conditions = scene.others(first)[0]!.runtime!.context.troubles.list();
    const hasLeft = conditions.some(({ code }) => code === 'older-state');
    scene.demand('S221', !hasLeft, 'the standby has left the cell too');
  },
};
