/**
 * An HTTP worker can reach both sides of a partition. The minority must not end a claim that only
 * the majority knows, nor acknowledge a result from entries that the majority will overwrite.
 */
import { ScriptedWorker, workerModules } from '../http-workers/scripted-worker.ts';
import type { Scenario } from './scenario.ts';
import { demandOneCell } from './two-clusters.ts';

export const workerAtMinority: Scenario = {
  name: 'worker-at-minority',
  description: 'a minority gives an HTTP worker no answer that the majority may contradict',
  proof: { mutants: ['unknown-claim-ended', 'uncommitted-claim-answered'], invariants: ['S93'] },
  scenery: { nodes: 3, takeover: 'two' },
  play(scene) {
    const [laptop, server] = scene.three();
    scene.until('protocol level 6', () => scene.replica(laptop).state.level >= 6, 60_000, 10);
    const worker = new ScriptedWorker(scene, server, {
      id: 'worker',
      slots: 2,
      silenceMs: 120_000,
    });
    const keys = [scene.submit(workerModules(1))];
    const early = worker.client.finish(worker.claim(server), true);
    scene.run(1000);

    // The leader stores the log lines and then the result, but cannot replicate the result.
    const { raft } = scene.replica(laptop);
    const resultIndex = raft.lastIndex + 2;
    worker.client.send(laptop, early, () => undefined);
    scene.until('the result to be appended', () => raft.lastIndex >= resultIndex, 1000, 0.01);
    scene.isolate(laptop);
    scene.run(500);
    scene.cluster.crashNode(laptop, 'power');
    scene.cluster.bootNode(laptop);
    scene.until('the node to be cut off', () => laptop.runtime?.isCutOff === true, 60_000, 10);

    keys.push(scene.submit(workerModules(1), { node: server }));
    const late = worker.client.finish(worker.claim(server), true);
    worker.demandReply(laptop, late, 'NO_QUORUM');
    scene.demand('L5', laptop.runtime!.isCutOff, 'a cell was founded for an unknown claim');
    worker.demandReply(laptop, early, 'succeeded');
    worker.demandReply(laptop, late, 'NO_QUORUM');

    scene.healAll();
    demandOneCell(scene);
    worker.demandReply(laptop, late, 'succeeded');
    for (const key of keys) scene.demandSuccess(key, 5000);
  },
};
