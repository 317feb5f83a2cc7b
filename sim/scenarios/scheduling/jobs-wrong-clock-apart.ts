/** A node with a wrong clock is partitioned from the others while jobs are delayed. */
import { merge } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { demandStartAt, HOUR_MS, proof, sendDelayed } from './job-options.ts';

export const jobsWrongClockApart: Scenario = {
  name: 'jobs-wrong-clock-apart',
  description: 'a partitioned node with a wrong clock keeps the due times of jobs',
  proof,
  scenery: { nodes: 3, takeover: 'always' },
  play(scene) {
    const [leader, wrong] = scene.three();
    scene.cluster.setWallClock(wrong, HOUR_MS);
    const jobs = [sendDelayed(scene, leader, 150_000)];
    scene.run(5000);
    scene.split([wrong]);
    scene.run(10_000);
    scene.demandCell(wrong);
    for (const node of [leader, wrong]) jobs.push(sendDelayed(scene, node, 120_000));
    scene.run(20_000);
    merge(scene);
    for (const { key, dueAt } of jobs) demandStartAt(scene, key, dueAt);
  },
};
