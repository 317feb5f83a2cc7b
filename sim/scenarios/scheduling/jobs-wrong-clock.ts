/** Delayed jobs meet a wrong clock on a follower, on the leader, and on the leader's successor. */
import type { Scenario } from '../scenario.ts';
import { demandStartAt, HOUR_MS, proof, sendDelayed } from './job-options.ts';

export const jobsWrongClock: Scenario = {
  name: 'jobs-wrong-clock',
  description: "a clock that differs from the majority's makes no delayed job early or late",
  proof,
  scenery: { nodes: 3 },
  play(scene) {
    const { cluster } = scene;
    const [leader, follower, other] = scene.three();
    const jobs = [sendDelayed(scene, follower, 400_000)];
    for (const node of [follower, leader])
      for (const byMs of [HOUR_MS, -HOUR_MS, 40_000]) {
        // The cell becomes idle, so that the other clocks are reported less often.
        scene.run(25_000);
        scene.demand('S240', leader.runtime!.context.idle.leadsIdleCell, 'the cell is not idle');
        cluster.setWallClock(node, byMs);
        jobs.push(sendDelayed(scene, node, 12_000));
        scene.run(20_000);
        jobs.push(sendDelayed(scene, node, 8000));
        cluster.setWallClock(node, -byMs);
      }

    // The two nodes that are left disagree, so neither can outvote the other.
    scene.run(10_000);
    cluster.setWallClock(follower, HOUR_MS);
    scene.run(10_000);
    leader.incarnation!.process.run(() => scene.replica(leader).transfer(scene.member(follower)));
    scene.until('the wrong clock leads', () => cluster.leader() === follower);
    scene.crash(leader, 'power');
    jobs.push(sendDelayed(scene, other, 30_000));
    scene.run(200_000);

    // After a restart, no node remembers the majority's time.
    scene.bootAll();
    jobs.push(sendDelayed(scene, scene.newLeader(), 60_000));
    scene.run(10_000);
    scene.blackout();
    scene.bootAll();
    jobs.push(sendDelayed(scene, scene.newLeader(), 30_000));
    for (const { key, dueAt } of jobs) demandStartAt(scene, key, dueAt);
  },
};
