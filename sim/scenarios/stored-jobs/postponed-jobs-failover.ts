/** A provider refuses all jobs of a task. The leader dies, and then all nodes restart from snapshots. */
import type { Scenario } from '../scenario.ts';
import { CROWDED_WINDOWS, Tasks } from './script.ts';

export const postponedJobsFailover: Scenario = {
  name: 'postponed-jobs-failover',
  description: 'postponed jobs wait as records, and keep their IDs and times through a power cut',
  proof: { mutants: ['promoted-job-lost'], invariants: ['S260', 'L2'] },
  scenery: { nodes: 3, ...CROWDED_WINDOWS },
  play(scene) {
    const tasks = new Tasks(scene, 'push', 'mail');
    const [first, second] = scene.three();
    tasks.refuseFor(first, 'push', 60_000);
    tasks.start(second, 'mail', 1);
    const jobs = [
      ...tasks.start(second, 'push', 6),
      ...tasks.start(second, 'push', 3, { limits: [{ key: 'one user', max: 1 }] }),
      ...tasks.start(second, 'push', 3, { delayMs: 500 }),
    ];
    tasks.setPaused(first, false, 'push', 'mail');
    tasks.demandPostponed(second, jobs.length);

    scene.crash(first, 'power');
    tasks.demandSameIds(scene.newLeader(), jobs);
    scene.run(1000);
    scene.blackout();
    scene.bootAll();
    tasks.demandSameIds(scene.newLeader(), jobs);
    tasks.demandDrained();
    tasks.demandPostponedOnce(jobs);
  },
};
