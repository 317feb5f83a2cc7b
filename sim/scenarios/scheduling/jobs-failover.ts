/** Jobs with options meet a failover and a blackout. */
import { jobSpec } from '../../workload/job-spec.ts';
import type { Scenario } from '../scenario.ts';
import {
  MUTEX,
  LIMIT,
  proof,
  sendTwice,
  sendThree,
  demandOnce,
  demandReplaced,
  demandStartAt,
  demandAtMost,
} from './job-options.ts';

export const jobsFailover: Scenario = {
  name: 'jobs-failover',
  description: 'the options of jobs survive resends, a failover and a blackout',
  proof,
  scenery: { nodes: 3 },
  play(scene) {
    const [leader, follower] = scene.three();
    const debounced = { delay: '2m', debounce: 'page' };
    const dueAt = scene.cluster.kernel.now + 100_000;
    const delayed = sendTwice(scene, follower, { delay: '100s' });
    const first = sendTwice(scene, follower, debounced);
    // These become due while all nodes are off.
    const locked = sendThree(scene, follower, { delay: '1m', ...MUTEX });
    const limited = sendThree(scene, follower, { delay: '1m', ...LIMIT });
    scene.crash(leader, 'power');
    const second = sendTwice(scene, scene.newLeader(), debounced);
    scene.blackout(scene.others(leader));
    scene.run(70_000);
    scene.bootAll();
    const last = sendTwice(scene, scene.newLeader(), { ...debounced, delay: '10s' });
    // A late copy of a replaced job must not replace the newer one.
    scene.submitRun(jobSpec(debounced), { key: first });
    demandAtMost(scene, 1, locked);
    demandAtMost(scene, 2, limited);
    demandStartAt(scene, delayed, dueAt);
    demandOnce(scene, last);
    for (const key of [first, second]) demandReplaced(scene, key);
  },
};
