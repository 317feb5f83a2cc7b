/** Batches are sent twice, before a partition and on both of its sides. */
import { merge, pairOf, partition, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { SMALL_WINDOWS, Tasks } from './script.ts';

export const batchesApart: Scenario = {
  name: 'batches-apart',
  description: 'each job of a batch keeps its ID and runs once, through a takeover and a merge',
  proof: {
    mutants: ['job-of-batch-lost', 'job-of-batch-repeated', 'agreed-batch-renumbered'],
    invariants: ['S21', 'S260', 'S261'],
  },
  scenery: { ...TWO_NODES, ...SMALL_WINDOWS },
  play(scene) {
    const [first, second] = pairOf(scene);
    const tasks = new Tasks(scene, 'mail');
    const submitted = tasks.sendAll(second, tasks.client.newSubmissions('resize', 5));
    const before = tasks.sendAll(second, tasks.newJobs(second, 'mail', 20));
    tasks.demandSameIdsTogether(first, before);
    tasks.demandSameIdsTogether(first, submitted);
    tasks.demandStored(first, 15);
    scene.run(5000);

    partition(scene, second);
    tasks.demandSameIdsTogether(second, before);
    const here = tasks.sendAll(first, tasks.newJobs(first, 'mail', 7));
    const there = tasks.sendAll(second, tasks.newJobs(second, 'mail', 4));
    tasks.setPaused(first, false, 'mail');
    scene.run(1500);

    merge(scene);
    const leader = scene.newLeader();
    const later = tasks.sendAll(leader, tasks.newJobs(leader, 'mail', 3));
    const triggered = [...before, ...here, ...there, ...later];
    tasks.demandSameIdsTogether(leader, triggered);
    tasks.setPaused(leader, false, 'mail');
    tasks.demandDrained();
    tasks.demandRuns([...triggered, ...submitted], 1);
  },
};
