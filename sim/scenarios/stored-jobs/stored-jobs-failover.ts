/** The leader dies while it works through a backlog, and then all nodes restart from snapshots. */
import type { Scenario } from '../scenario.ts';
import { SMALL_WINDOWS, Tasks } from './script.ts';

export const storedJobsFailover: Scenario = {
  name: 'stored-jobs-failover',
  description: 'each stored job runs under its ID, through a failover and a power cut',
  proof: {
    mutants: ['promoted-job-stays', 'promoted-job-lost'],
    invariants: ['S260', 'S261', 'S16', 'S18'],
  },
  scenery: { nodes: 3, ...SMALL_WINDOWS },
  play(scene) {
    const tasks = new Tasks(scene, 'mail', 'later');
    const [first, second] = scene.three();
    const jobs = [
      ...tasks.start(second, 'mail', 12),
      ...tasks.start(second, 'mail', 6, { limits: [{ key: 'one user', max: 1 }] }),
    ];
    const later = tasks.start(second, 'later', 6, { delayMs: 40_000 });
    tasks.demandStored(first, 20);
    tasks.setPaused(first, false, 'mail', 'later');
    scene.run(500);

    scene.crash(first, 'power');
    tasks.demandSameIds(scene.newLeader(), [...jobs, ...later]);
    scene.run(1000);
    scene.blackout();
    scene.bootAll();
    tasks.demandSameIds(scene.newLeader(), [...jobs, ...later]);
    tasks.demandDrained();
    // The attempts that the faults interrupted may be repeated, which S261 tells from a repeated job.
    tasks.demandRuns(later, 1);
  },
};
