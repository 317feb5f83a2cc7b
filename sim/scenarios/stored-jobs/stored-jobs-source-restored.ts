/** A merge is interrupted, and its source is then restored from an image that lacks the jobs it has sent. */
import { putBack, takeImage } from '../../faults/restores.ts';
import { demandReconciled, runAlone } from '../restores/script.ts';
import type { Scenario } from '../scenario.ts';
import { startMerge } from '../two-clusters.ts';
import { SMALL_WINDOWS, Tasks } from './script.ts';

export const storedJobsSourceRestored: Scenario = {
  name: 'stored-jobs-source-restored',
  description: 'the jobs of an interrupted merge survive a restore of its source',
  proof: { mutants: ['job-sent-before-terms'], invariants: ['S260'] },
  scenery: { nodes: 3, takeover: 'two', ...SMALL_WINDOWS },
  play(scene) {
    const tasks = new Tasks(scene, 'mail');
    const [office, laptop] = scene.three();
    scene.run(1500);
    scene.isolate(laptop);
    scene.demandCell(laptop);
    const inImage = tasks.start(laptop, 'mail', 4);
    const image = takeImage(laptop);
    const forgotten = tasks.start(laptop, 'mail', 6);
    startMerge(scene, { nodes: [laptop], leader: laptop });
    scene.isolate(laptop);
    tasks.demandStored(office, 8);

    putBack(scene.cluster, image);
    // The restored log grows past the numbers of the forgotten jobs, and so appears to have seen them.
    runAlone(scene, laptop, 5);
    const later = tasks.start(laptop, 'mail', 4);

    demandReconciled(scene);
    tasks.setPaused(scene.newLeader(), false, 'mail');
    tasks.demandDrained();
    tasks.demandRuns([...inImage, ...forgotten, ...later], 1);
  },
};
