/** Two nodes are partitioned, and each postpones jobs that both have, and jobs of its own. */
import { merge, pairOf, partition, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { CROWDED_WINDOWS, Tasks } from './script.ts';

export const postponedJobsApart: Scenario = {
  name: 'postponed-jobs-apart',
  description: 'after a merge, a job waits for the time that it has asked for on either side',
  proof: { mutants: ['postponement-not-merged'], invariants: ['S261'] },
  scenery: { ...TWO_NODES, ...CROWDED_WINDOWS },
  play(scene) {
    const names = ['shared', 'own', 'dropped'];
    const tasks = new Tasks(scene, ...names, 'mail');
    const [first, second] = pairOf(scene);
    for (const name of names) tasks.refuseFor(first, name, 120_000);
    tasks.start(first, 'mail', 1);
    const shared = tasks.start(first, 'shared', 6);
    const dropped = tasks.start(first, 'dropped', 3);
    tasks.setPaused(first, false, 'dropped');
    tasks.demandPostponed(first, 3);
    partition(scene, second);

    tasks.cancelWaiting(first, 'dropped');
    const own = [first, second].flatMap((node) => tasks.start(node, 'own', 4));
    tasks.setPaused(first, false, 'shared', 'own');
    tasks.setPaused(second, false, 'own');
    tasks.demandPostponed(first, 10);
    tasks.demandPostponed(second, 7);

    merge(scene);
    const leader = scene.newLeader();
    tasks.demandSameIds(leader, [...shared, ...own]);
    tasks.setPaused(leader, false, ...names, 'mail');
    tasks.demandDrained();
    tasks.demandPostponedOnce([...shared, ...own]);
    tasks.demandRuns(dropped, 0);
  },
};
