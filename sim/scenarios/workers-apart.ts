/**
 * HTTP workers register, are removed and claim on both sides of a partition. The merge changes the
 * numbers of runs, but not the IDs of the claims.
 */
import { ScriptedWorker, workerModules } from '../http-workers/scripted-worker.ts';
import { merge, pairOf, partition, TWO_NODES } from './apart.ts';
import type { Scenario } from './scenario.ts';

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
    for (const key of keys) scene.demandSuccess(key, 5000);
  },
};
