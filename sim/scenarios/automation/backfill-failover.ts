/** A backfill meets lost leaders and resent writes. */
import type { Scenario } from '../scenario.ts';
import { Backfills, days } from './backfills.ts';

export const backfillFailover: Scenario = {
  name: 'backfill-failover',
  description: 'a backfill runs each time once, although its leaders die and its write is resent',
  proof: { mutants: ['backfill-unbounded'], invariants: ['S141'] },
  scenery: { nodes: 3 },
  play(scene) {
    const backfills = new Backfills(scene, scene.newLeader(), 300);
    backfills.start(scene.leader, 'first', days(0, 10));
    for (const started of [3, 6]) {
      backfills.runUntil(() => backfills.view('first').counts.pending <= 10 - started);
      scene.pause(400);
      const { leader } = scene;
      scene.crash(leader);
      backfills.start(scene.newLeader(scene.others(leader)), 'first', days(0, 10));
      scene.boot(leader);
    }
    backfills.finish('first');
    backfills.start(scene.leader, 'second', days(7, 13));
    const { skipped } = backfills.finish('second').counts;
    scene.demand('S140', skipped === 3, `an overlapping backfill skipped ${skipped} of 3 times`);
    backfills.demandOnce(days(0, 13));
  },
};
