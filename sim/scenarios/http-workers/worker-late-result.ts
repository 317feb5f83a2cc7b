/**
 * Nobody can stop an HTTP worker. One that went silent may return with a result at any time, and if
 * it sends no fence, that result looks like the result of a later claim.
 */
import { ScriptedWorker, SILENCE_MS, workerModules } from '../../http-workers/scripted-worker.ts';
import { send } from '../apart.ts';
import type { Scenario } from '../scenario.ts';

export const workerLateResult: Scenario = {
  name: 'worker-late-result',
  description:
    'the work of a silent HTTP worker is requeued, and its late result is refused, also without a fence',
  proof: { mutants: ['unfenced-worker-reclaims'], invariants: ['S92'] },
  scenery: { nodes: 3 },
  play(scene) {
    const [leader, second, third] = scene.three();
    const other = new ScriptedWorker(scene, leader, { id: 'other' });
    for (const sendsNoFence of [false, true]) {
      const silent = new ScriptedWorker(scene, second, {
        id: `silent-${sendsNoFence}`,
        sendsNoFence,
      });
      const key = scene.submit(workerModules(1));
      const lost = silent.claim(second);
      const late = silent.client.finish(lost, true);
      scene.demand('S92', other.poll(third) === null, 'a live claim was given to another worker');
      scene.run(SILENCE_MS + 1000);
      // If this worker got the module again, its late result would be taken for the new claim.
      const claim = (sendsNoFence ? silent.poll(second) : null) ?? other.claim(third);
      silent.demandReply(second, late, 'CLAIM_STALE');
      scene.demand(
        'S94',
        silent.isCancelled(third, lost),
        'a lost claim was not reported as ended',
      );
      other.demandReply(leader, other.client.finish(claim, true), 'succeeded');
      silent.demandReply(third, late, 'CLAIM_STALE');
      scene.demandSuccess(key, 1000);
    }

    const key = scene.submit(workerModules(1));
    const claim = other.claim(second);
    send(scene, third, { type: 'cancel', run: scene.runOf(key)!.number, reason: 'not wanted' });
    scene.demand(
      'S94',
      other.isCancelled(second, claim),
      'the cancellation did not reach the worker',
    );
    other.demandReply(second, other.client.finish(claim, true), 'CLAIM_STALE');
    scene.cluster.checkers.httpWorkers.finish(scene.replica(leader).state);
    scene.run(1);
  },
};
