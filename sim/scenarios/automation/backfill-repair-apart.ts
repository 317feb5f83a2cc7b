/** Failed times are repaired on both sides of a partition. */
import { isRunFinal } from '../../../src/core/cell/state/state.ts';
import { expireRun, merge, pairOf, partition, send, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { Backfills, days } from './backfills.ts';

export const backfillRepairApart: Scenario = {
  name: 'backfill-repair-apart',
  description: 'failed times run once more, although both sides of a partition backfill them',
  proof: { argument: 'The scenario counts the runs and the effects of every time.' },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    const backfills = new Backfills(scene, first, 4000);
    const times = days(0, 4);
    backfills.start(first, 'first', times);
    backfills.runUntil(() => {
      for (const { number: run, phase } of scene.replica(first).state.runs.values())
        if (!isRunFinal(phase)) send(scene, first, { type: 'cancel', run, reason: '' });
      return backfills.view('first').state === 'failed';
    });
    const failed = [...scene.replica(first).state.finished.values()];
    for (const run of failed.slice(1, 3)) expireRun(scene, first, run);

    partition(scene, second);
    backfills.start(first, 'resent', times, true);
    backfills.start(second, 'resent', times, true);
    scene.pause(6000);
    merge(scene);
    const { succeeded } = backfills.finish('resent').counts;
    scene.demand('S140', succeeded === 4, `${succeeded} of 4 failed times were repaired`);
    backfills.start(scene.leader, 'again', times, true);
    const { skipped } = backfills.finish('again').counts;
    scene.demand('S140', skipped === 4, `${skipped} of 4 repaired times were skipped`);
    backfills.demandOnce(times, 1);
  },
};
