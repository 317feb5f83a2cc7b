/** Jobs with options meet a partition and its merge. */
import { merge, pairOf, partition, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { runsOfKey } from '../../../src/core/cell/state/requests/duplicates.ts';
import {
  MUTEX,
  LIMIT,
  TOLERANCE_MS,
  proof,
  sendTwice,
  resend,
  sendThree,
  demandOnce,
  demandReplaced,
  demandStartAt,
  demandAtMost,
} from './job-options.ts';

export const jobsApart: Scenario = {
  name: 'jobs-apart',
  description: 'the options of jobs survive a partition and a merge',
  proof,
  scenery: TWO_NODES,
  play(scene) {
    const pair = pairOf(scene);
    const [first, second] = pair;
    const delay = '70s';
    const dueApart = sendTwice(scene, first, { delay: '10s' });
    const lockedApart = sendTwice(scene, first, { delay: '10s', ...MUTEX });
    const replaced = pair.map(({ name }) => sendTwice(scene, first, { delay, debounce: name }));
    partition(scene, second);

    const dueAt = scene.cluster.kernel.now + 70_000;
    const delayed = pair.map((node) => sendTwice(scene, node, { delay }));
    const kept = pair.map((node) => sendTwice(scene, node, { delay, debounce: node.name }));
    for (const [older, newer] of [pair, [second, first]] as const) {
      // With the short delay, the newer job has finished by the time of the merge.
      for (const own of [delay, '1s']) {
        const debounce = `${older.name} ${own}`;
        replaced.push(sendTwice(scene, older, { delay, debounce }));
        scene.run(TOLERANCE_MS);
        kept.push(sendTwice(scene, newer, { delay: own, debounce }));
      }
    }
    const running = sendTwice(scene, first, { delay: '0s', debounce: 'running' }, 30_000);
    const both = sendTwice(scene, first, { delay, debounce: 'both' });
    scene.run(TOLERANCE_MS);
    kept.push(sendTwice(scene, second, { delay: '0s', debounce: 'running' }, 30_000));
    resend(second, both, { delay, debounce: 'both' });
    for (const [here, there] of [pair, [second, first]] as const) {
      // A late resend replaces the newer job, which the other side may have accepted too.
      for (const isCrossed of [true, false]) {
        const options = { delay, debounce: `late ${here.name} ${isCrossed}` };
        const older = sendTwice(scene, here, options);
        scene.run(TOLERANCE_MS);
        const newer = sendTwice(scene, isCrossed ? here : there, options);
        resend(there, newer, options);
        scene.run(50);
        resend(there, older, options);
        replaced.push(older);
        kept.push(newer);
      }
    }
    const locked = pair.flatMap((node) => sendThree(scene, node, { delay, ...MUTEX }));
    const limited = pair.flatMap((node) => sendThree(scene, node, { delay, ...LIMIT }));
    const { phase } = scene.runOf(dueApart, first)!;
    scene.demand('S240', phase === 'succeeded', `a due job is ${phase} on the leader's side`);

    merge(scene);
    for (const key of delayed) demandStartAt(scene, key, dueAt);
    for (const key of [...kept, running, dueApart, lockedApart]) demandOnce(scene, key);
    demandAtMost(scene, 1, locked);
    demandAtMost(scene, 2, limited);
    for (const key of replaced) demandReplaced(scene, key);
    const copies = runsOfKey(scene.replica(scene.leader).state, both)
      .map((run) => run.phase)
      .sort()
      .join();
    scene.demand('S240', copies === 'cancelled,succeeded', `the copies of one job are ${copies}`);
  },
};
