/** One side of a partition starts a job that the other side replaces. */
import { merge, pairOf, partition, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { runsOfKey } from '../../../src/core/cell/state/requests/duplicates.ts';
import { proof, sendTwice, resend, demandExecutions, demandOnce } from './job-options.ts';

export const jobsStartedApart: Scenario = {
  name: 'jobs-started-apart',
  description: 'a merge does not interrupt a job that only the other side has replaced',
  proof,
  scenery: TWO_NODES,
  play(scene) {
    const pair = pairOf(scene);
    const [first, second] = pair;
    const durationMs = 38_000;
    const shared = pair.map(({ name }) =>
      sendTwice(scene, first, { delay: '50s', debounce: name }, durationMs),
    );
    partition(scene, second);
    const resent = pair.map(({ name }) => {
      const options = { delay: '30s', debounce: `resent ${name}` };
      const key = sendTwice(scene, first, options, durationMs);
      resend(second, key, options, durationMs);
      return key;
    });
    scene.run(1000);
    const newer = pair.flatMap((node) =>
      [node.name, `resent ${node.name}`].map((debounce) =>
        sendTwice(scene, node, { delay: '70s', debounce }, durationMs),
      ),
    );
    scene.run(50_000);
    merge(scene);
    for (const key of newer) demandOnce(scene, key);
    for (const key of [...shared, ...resent]) {
      const phases = runsOfKey(scene.replica(scene.leader).state, key).map(({ phase }) => phase);
      scene.demand('S240', phases.includes('succeeded'), `${key} is ${phases.join()}`);
    }
    for (const key of shared) demandExecutions(scene, key, 1);
  },
};
