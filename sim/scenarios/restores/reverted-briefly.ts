/** The reverted leader restarts early, so its own new term is the first difference. */
import type { Scenario } from '../scenario.ts';
import { playPausedSnapshot, YIELDING_PAIR } from './paused-snapshot.ts';

export const revertedBriefly: Scenario = {
  name: 'reverted-briefly',
  description: 'the report covers what a reverted leader did before its restart',
  proof: { argument: 'It requires the repeated effect and the count of runs in the report.' },
  scenery: YIELDING_PAIR,
  play(scene) {
    playPausedSnapshot(scene, { runsSince: 2, restarts: true });
  },
};
