/** A node is cut off again after it has sent its stored jobs, and both sides act on them. */
import { merge } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { startMerge } from '../two-clusters.ts';
import { SMALL_WINDOWS, Tasks } from './script.ts';

export const storedJobsMidMerge: Scenario = {
  name: 'stored-jobs-mid-merge',
  description: 'after an interrupted merge, imported jobs neither run twice nor hold up others',
  proof: { mutants: ['gone-job-kept'], invariants: ['S261'] },
  scenery: { nodes: 3, takeover: 'two', ...SMALL_WINDOWS },
  play(scene) {
    const names = ['mail', 'dropped-in-source', 'dropped-in-target'];
    const tasks = new Tasks(scene, ...names);
    const [office, laptop, other] = scene.three();
    scene.run(1500);
    scene.isolate(laptop);
    scene.demandCell(laptop);
    const mails = tasks.start(laptop, 'mail', 8);
    const dropped = names
      .slice(1)
      .flatMap((name) => tasks.start(laptop, name, 6, { delayMs: 60_000 }));
    startMerge(scene, { nodes: [laptop], leader: laptop });
    scene.isolate(laptop);
    tasks.demandStored(office, 18);

    scene.until(
      'the merge is abandoned',
      () => laptop.replica?.state.lineage.mergingInto === '',
      30_000,
    );
    tasks.cancelWaiting(laptop, 'dropped-in-source');
    tasks.cancelWaiting(office, 'dropped-in-target');
    for (const node of [office, laptop]) tasks.setPaused(node, false, 'mail');
    const own = tasks.start(office, 'mail', 5);
    scene.run(10_000);
    tasks.demandRuns([...mails, ...own], 1);
    // After an election in the target, the source sends everything again.
    scene.crash(office, 'process');
    scene.boot(office);
    scene.newLeader([office, other]);

    merge(scene);
    tasks.setPaused(scene.newLeader(), false, ...names);
    tasks.demandDrained();
    tasks.demandRuns([...mails, ...own], 1);
    tasks.demandRuns(dropped, 0);
  },
};
