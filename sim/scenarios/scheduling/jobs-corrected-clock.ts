/** All clocks are corrected while jobs are delayed, and the cluster then restarts. */
import { jobSpec } from '../../workload/job-spec.ts';
import type { Scenario } from '../scenario.ts';
import { demandStartAt, HOUR_MS, proof, sendDelayed, sendTwice } from './job-options.ts';

export const jobsCorrectedClock: Scenario = {
  name: 'jobs-corrected-clock',
  description: 'delayed jobs follow a correction of all clocks, although the cell is never idle',
  proof,
  scenery: { nodes: 3 },
  play(scene) {
    const { cluster } = scene;
    const [leader] = scene.three();
    scene.submitRun(jobSpec({}, 100_000));
    const overdue = sendTwice(scene, leader, { delay: '2h' });
    const later = sendDelayed(scene, leader, 3 * HOUR_MS + 90_000);
    for (const node of cluster.nodes) {
      cluster.setWallClock(node, 3 * HOUR_MS);
      scene.run(500);
    }
    const next = sendDelayed(scene, leader, 60_000);
    scene.demandSuccess(overdue, 10_000);
    scene.blackout();
    scene.bootAll();
    demandStartAt(scene, next.key, next.dueAt);
    demandStartAt(scene, later.key, later.dueAt - 3 * HOUR_MS);
  },
};
