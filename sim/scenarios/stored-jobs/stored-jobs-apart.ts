/** Two nodes are partitioned with a backlog. The old cell merges into its successor. */
import { pairOf, partition, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { playBothSides } from './both-sides.ts';
import { SMALL_WINDOWS } from './script.ts';

export const storedJobsApart: Scenario = {
  name: 'stored-jobs-apart',
  description:
    'a successor imports the stored jobs of the old cell, and those that it cancelled stay gone',
  proof: {
    mutants: ['stored-job-not-merged', 'gone-job-kept', 'gone-job-imported'],
    invariants: ['S260', 'S261', 'S37'],
  },
  scenery: { ...TWO_NODES, ...SMALL_WINDOWS },
  play(scene) {
    const pair = pairOf(scene);
    playBothSides(scene, pair, () => partition(scene, pair[1]));
  },
};
