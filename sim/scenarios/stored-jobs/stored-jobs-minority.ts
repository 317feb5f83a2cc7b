/** One of three nodes is cut off with a backlog. Its cell yields, and merges into the old one. */
import type { Scenario } from '../scenario.ts';
import { playBothSides } from './both-sides.ts';
import { SMALL_WINDOWS } from './script.ts';

export const storedJobsMinority: Scenario = {
  name: 'stored-jobs-minority',
  description: 'a minority leaves the stored jobs to the majority, and brings its own in the merge',
  proof: {
    mutants: ['stored-job-not-merged', 'gone-job-kept', 'gone-job-imported'],
    invariants: ['S260', 'S261', 'S37'],
  },
  scenery: { nodes: 3, takeover: 'two', ...SMALL_WINDOWS },
  play(scene) {
    const [office, laptop] = scene.three();
    playBothSides(scene, [office, laptop], () => {
      scene.run(1500);
      scene.isolate(laptop);
      scene.demandCell(laptop);
    });
  },
};
