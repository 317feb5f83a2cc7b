/** The leader returns from an image with a backlog, and gives its log indexes to other jobs. */
import { putBack, takeImage } from '../../faults/restores.ts';
import { pairOf, TWO_NODES } from '../apart.ts';
import { demandReconciled } from '../restores/script.ts';
import type { Scenario } from '../scenario.ts';
import { SMALL_WINDOWS, Tasks } from './script.ts';

export const storedJobsRestored: Scenario = {
  name: 'stored-jobs-restored',
  description: 'the stored jobs of both branches of a fork run, and finished ones do not run again',
  proof: { mutants: ['stored-job-not-merged'], invariants: ['S260', 'S37'] },
  scenery: { ...TWO_NODES, ...SMALL_WINDOWS },
  play(scene) {
    const tasks = new Tasks(scene, 'done', 'waiting');
    const [first] = pairOf(scene);
    const done = tasks.start(first, 'done', 8);
    const before = tasks.start(first, 'waiting', 6);
    scene.run(500);
    const image = takeImage(first);
    const after = tasks.start(first, 'waiting', 12);
    tasks.setPaused(first, false, 'done');
    scene.run(4000);
    tasks.demandRuns(done, 1);

    scene.blackout();
    putBack(scene.cluster, image);
    scene.isolate(first);
    scene.boot(first);
    const forked = tasks.start(scene.newLeader([first]), 'waiting', 12);
    demandReconciled(scene);
    const leader = scene.newLeader();
    tasks.demandSameIds(leader, [...done, ...before, ...after]);
    tasks.setPaused(leader, false, 'done', 'waiting');
    tasks.demandDrained();
    tasks.demandRuns([...done, ...before, ...after, ...forked], 1);
  },
};
