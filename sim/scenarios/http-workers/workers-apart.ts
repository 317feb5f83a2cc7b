/**
 * HTTP workers register, are removed and claim on both sides of a partition. The merge changes the
 * numbers of runs, but not the IDs of the claims.
 */
import { ScriptedWorker, workerModules } from '../../http-workers/scripted-worker.ts';
import { merge, pairOf, partition, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';

const SILENCE_MS = 60_000;

export const workersApart: Scenario = {
  name: 'workers-apart',
  description: 'registrations, removals and claims of HTTP workers from both sides survive a merge',
  proof: { mutants: ['tables-not-sent'], invariants: ['S95'] },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    const early = new ScriptedWorker(scene, first, { id: 'early', silenceMs: SILENCE_MS });
    const removed = [first, second].map(
      (node) => new ScriptedWorker(scene, node, { id: `removed-${node.name}` }),
    );
    const retired = new ScriptedWorker(scene, first, {
      id: 'retired',
      types: ['retired'],
      silenceMs: SILENCE_MS,
    });
    const keys = [scene.submit(workerModules(1))];
    const held = [{ worker: early, claim: early.claim(first) }];

    partition(scene, second);
    scene.run(5000);
    for (const [at, node] of [first, second].entries()) {
      removed[at]!.remove(node);
      // Its type keeps the worker away from the first run, which this side may have requeued.
      const registration = { id: node.name, types: [node.name], silenceMs: SILENCE_MS };
      const worker = new ScriptedWorker(scene, node, registration);
      keys.push(scene.submit(workerModules(1, {}, node.name), { node }));
      held.push({ worker, claim: worker.claim(node) });
    }
    // This worker claims on the side that will be merged, and is removed on the other.
    const orphaned = scene.submit(workerModules(1, {}, 'retired'), { node: first });
    const lost = retired.claim(first);
    retired.remove(second);
    merge(scene);

    scene.cluster.checkers.httpWorkers.finish(scene.replica(scene.leader).state);
    for (const { worker, claim } of held) {
      scene.demand(
        'L3',
        !worker.isCancelled(first, claim),
        `the merge ended the claim of ${claim.worker}`,
      );
      const result = worker.client.finish(claim, true);
      for (const node of [second, first]) worker.demandReply(node, result, 'succeeded');
    }
    // The cluster refuses the results of a removed worker, so its module must not wait for it.
    retired.demandReply(first, retired.client.finish(lost, true), 'CLAIM_STALE');
    const heir = new ScriptedWorker(scene, first, { id: 'heir', types: ['retired'] });
    heir.demandReply(first, heir.client.finish(heir.claim(first), true), 'succeeded');
    for (const key of [...keys, orphaned]) scene.demandSuccess(key, 5000);
  },
};
