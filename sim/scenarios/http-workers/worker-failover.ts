/** A claim belongs to its HTTP worker, and not to the node through which the worker polled. */
import { ScriptedWorker, SILENCE_MS, workerModules } from '../../http-workers/scripted-worker.ts';
import type { Scenario } from '../scenario.ts';

export const workerFailover: Scenario = {
  name: 'worker-failover',
  description:
    'the claim of an HTTP worker survives the polled node, the leader and a blackout, and counts once',
  proof: { mutants: ['worker-slots-ignored'], invariants: ['S96'] },
  scenery: { nodes: 5 },
  play(scene) {
    const [leader, polled, third, fourth, fifth] = scene.five();
    const worker = new ScriptedWorker(scene, polled, { id: 'worker', cpu: 4 });
    const key = scene.submit(
      workerModules(2, { files: { inputs: [], outputs: [{ name: 'o', pattern: 'o' }] } }),
    );
    const claim = worker.claim(polled);
    const demandLive = (): void =>
      scene.demand('L3', !worker.isCancelled(third, claim), 'the claim was lost with a node');

    scene.crash(polled);
    for (let ms = 0; ms < 2 * SILENCE_MS; ms += 2000) {
      demandLive();
      scene.run(2000);
    }
    scene.crash(leader);
    demandLive();
    scene.demand('S96', worker.poll(fourth) === null, 'the new leader forgot the claim');

    const result = worker.client.finish(claim, true);
    worker.demandReply(fourth, result, 'succeeded');
    const second = worker.claim(fifth);
    scene.blackout();
    scene.bootAll();
    scene.newLeader();
    worker.demandReply(polled, result, 'succeeded');
    worker.demandReply(leader, worker.client.finish(second, true), 'succeeded');
    const { modules } = scene.demandSuccess(key, 5000);
    const isOnce = modules.every(({ attempt, losses }) => attempt === 1 && losses === 0);
    scene.demand('S92', isOnce, 'a module was counted as lost or ran twice');
    worker.demandReply(third, result, 'succeeded');
  },
};
