/** The reverted leader restarts only after its old term has outgrown the standby's. */
import type { Scenario } from '../scenario.ts';
import { playPausedSnapshot, YIELDING_PAIR } from './paused-snapshot.ts';

export const revertedAndRestarted: Scenario = {
  name: 'reverted-and-restarted',
  description: 'a reverted leader that has restarted keeps what its standby knew of older runs',
  proof: { mutants: ['term-not-renewed'], invariants: ['S15', 'S221', 'L2', 'L12'] },
  scenery: YIELDING_PAIR,
  play(scene) {
    playPausedSnapshot(scene, { runsSince: 12, restarts: true });
  },
};
