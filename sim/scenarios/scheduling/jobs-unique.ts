/** Jobs with `unique` meet resends, a partition, its merge and a blackout. */
import type { SimNode } from '../../sim-node.ts';
import { jobSpec } from '../../workload/job-spec.ts';
import { merge, pairOf, partition, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { demandOnce, proof, sendTwice } from './job-options.ts';

export const jobsUnique: Scenario = {
  name: 'jobs-unique',
  description: '`unique` survives resends, a partition, a merge and a blackout',
  proof,
  scenery: TWO_NODES,
  play(scene) {
    const pair = pairOf(scene);
    const delay = '70s';
    const joined: { readonly key: string; readonly unique: string; readonly to: string }[] = [];
    const start = (node: SimNode, unique: string): string =>
      sendTwice(scene, node, { delay, unique });
    const join = (node: SimNode, unique: string, ...jobs: readonly string[]): void => {
      const key = start(node, unique);
      const to = jobs.find((job) => scene.runIdOf(job) === scene.runIdOf(key));
      scene.demand('S240', to !== undefined, `${key} did not get the unfinished job of ${unique}`);
      joined.push({ key, unique, to: to! });
    };

    const shared = start(pair[0], 'shared');
    join(pair[1], 'shared', shared);
    partition(scene, pair[1]);
    const own = pair.map((node) => start(node, node.name));
    const both = pair.map((node) => start(node, 'both'));
    for (const [side, node] of pair.entries()) {
      join(node, 'shared', shared);
      join(node, node.name, own[side]!);
      join(node, 'both', both[side]!);
    }

    merge(scene);
    for (const [side, { name }] of pair.entries()) join(scene.leader, name, own[side]!);
    join(scene.leader, 'both', ...both);
    for (const key of [shared, ...own, ...both]) demandOnce(scene, key);

    scene.blackout();
    scene.bootAll();
    const leader = scene.newLeader();
    const { process, runtime } = leader.incarnation!;
    for (const { key, unique, to } of joined) {
      let runId: string | undefined;
      const spec = jobSpec({ delay, unique });
      process.run(() => runtime.submit(spec, key, (_error, answer) => (runId = answer?.runId)));
      scene.until('the resend is answered', () => runId !== undefined);
      scene.demand('S240', runId === scene.runIdOf(to), `the resend of ${key} got another job`);
    }
    const next = sendTwice(scene, leader, { unique: 'shared' });
    const isNew = scene.runIdOf(next) !== scene.runIdOf(shared);
    scene.demand('S240', isNew, 'a finished job kept a new one from starting');
    demandOnce(scene, next);
  },
};
