/**
 * Each side of a partition cancels the backlog of one task.
 *
 * @invariant S281 A stored job that was cancelled with its task keeps its key, and is shown as
 *   cancelled, also after a merge and a restart.
 */
import { viewOfCancelledJob } from '../../../src/core/cell/job-views/cancelled-job.ts';
import { findRunOrJob } from '../../../src/core/cell/job-views/view.ts';
import { merge, pairOf, partition, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { SMALL_WINDOWS, Tasks } from './script.ts';

export const cancelledJobsApart: Scenario = {
  name: 'cancelled-jobs-apart',
  description: 'cancelled stored jobs keep their keys and IDs through a merge and a restart',
  proof: { mutants: ['cancelled-key-forgotten'], invariants: ['S281'] },
  scenery: { ...TWO_NODES, ...SMALL_WINDOWS },
  play(scene) {
    const [first, second] = pairOf(scene);
    const tasks = new Tasks(scene, 'mail', 'bill');
    const jobs = [...tasks.start(first, 'mail', 8), ...tasks.start(first, 'bill', 8)];
    partition(scene, second);
    jobs.push(...tasks.start(first, 'mail', 4), ...tasks.start(second, 'bill', 4));
    tasks.demandStored(first, 10);
    tasks.cancelWaiting(first, 'mail');
    tasks.cancelWaiting(second, 'bill');
    merge(scene);
    scene.blackout();
    scene.bootAll();
    const leader = scene.newLeader();
    scene.run(5000);

    const { state } = scene.replica(leader);
    for (const { runId } of jobs) {
      const phase = (findRunOrJob(state, runId) ?? viewOfCancelledJob(state, runId))?.phase;
      scene.demand('S281', phase === 'cancelled', `job ${runId} is ${phase ?? 'unknown'}`);
    }
    tasks.demandSameIds(leader, jobs);
    tasks.setPaused(leader, false, 'mail', 'bill');
    tasks.demandDrained();
    tasks.demandRuns(jobs, 0);
  },
};
