/**
 * A backfill meets a partition that ends in a merge.
 *
 * @invariant S142 A backfill that one side of a partition has cancelled starts no run after the
 *   merge.
 */
import { merge, pairOf, partition, send, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { Backfills, days } from './backfills.ts';

export const backfillApart: Scenario = {
  name: 'backfill-apart',
  description:
    'both sides of a partition continue a backfill; each effect runs once, and a cancel holds',
  proof: { mutants: ['backfill-cancel-not-merged'], invariants: ['S142'] },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    const backfills = new Backfills(scene, first, 4000);
    backfills.start(first, 'first', days(0, 16));
    partition(scene, second);
    scene.pause(6000);
    merge(scene);
    const { succeeded } = backfills.finish('first').counts;
    scene.demand('S140', succeeded === 16, `${succeeded} of 16 times have succeeded`);
    backfills.demandOnce(days(0, 16));

    const [leader, standby] = pairOf(scene);
    backfills.start(leader, 'second', days(20, 200));
    partition(scene, standby);
    send(scene, standby, { type: 'backfillCancel', row: backfills.row, write: 'cancel' });
    merge(scene);
    const { pending } = backfills.view('second').counts;
    scene.run(12_000);
    const { state, counts } = backfills.view('second');
    const isStopped = state === 'cancelled' && counts.pending === pending;
    scene.demand('S142', isStopped, 'a cancelled backfill continues after the merge');
  },
};
