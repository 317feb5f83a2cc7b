/**
 * An HTTP worker can reach both sides of a partition. The minority must not end a claim that only
 * the majority knows, nor acknowledge a result, a registration or a removal from entries that the
 * majority will overwrite.
 */
import { WorkerClient } from '../../http-workers/client.ts';
import { ScriptedWorker, SILENCE_MS, workerModules } from '../../http-workers/scripted-worker.ts';
import type { SimNode } from '../../sim-node.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';
import { demandOneCell } from '../two-clusters.ts';

export const workerAtMinority: Scenario = {
  name: 'worker-at-minority',
  description: 'a minority gives an HTTP worker no answer that the majority may contradict',
  proof: {
    mutants: [
      'unknown-claim-ended',
      'uncommitted-claim-answered',
      'uncommitted-worker-answered',
      'uncommitted-removal-answered',
    ],
    invariants: ['S93', 'S95'],
  },
  scenery: { nodes: 3, takeover: 'two' },
  play(scene) {
    const [laptop, server] = scene.three();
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
    cutOff(scene, laptop);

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

    repeatRegistration(scene);
    repeatRemoval(scene, worker.client);
  },
};

function repeatRegistration(scene: Scene): void {
  const registration = { id: 'newcomer', silenceMs: SILENCE_MS };
  const node = interruptWrite(scene, (leader) =>
    new WorkerClient(scene.cluster, registration).register(leader, () => undefined),
  );
  const { client } = new ScriptedWorker(scene, node, registration);
  scene.demand('S95', healAndFind(scene, client), 'an acknowledged registration was lost');
}

function repeatRemoval(scene: Scene, client: WorkerClient): void {
  scene.cluster.checkers.httpWorkers.expectRegistered.set(client.id, false);
  const node = interruptWrite(scene, (leader) => client.remove(leader, () => undefined));
  let isGone = false;
  client.remove(node, (error) => (isGone = error?.code === 'WORKER_NOT_FOUND'));
  scene.until('the worker to be reported as removed', () => isGone, 10_000, 1);
  scene.demand('S95', !healAndFind(scene, client), 'a removed worker is back');
}

/** Cuts off the leader when it has appended a write but not replicated it, and returns that node. */
function interruptWrite(scene: Scene, write: (leader: SimNode) => void): SimNode {
  scene.until(
    'three voters',
    () => scene.replica(scene.leader).config.voters.length === 3,
    60_000,
    10,
  );
  scene.run(1000);
  const [leader] = scene.three();
  const { raft } = scene.replica(leader);
  const { lastIndex } = raft;
  write(leader);
  scene.until('the write to be appended', () => raft.lastIndex > lastIndex, 1000, 0.01);
  cutOff(scene, leader);
  return leader;
}

/** Ends the partition, and returns whether the worker is then registered. */
function healAndFind(scene: Scene, { id }: WorkerClient): boolean {
  scene.healAll();
  demandOneCell(scene);
  return scene.replica(scene.three()[0]).state.tables.workers.rows.has(id);
}

function cutOff(scene: Scene, node: SimNode): void {
  scene.isolate(node);
  scene.run(500);
  scene.cluster.crashNode(node, 'power');
  scene.cluster.bootNode(node);
  scene.until('the node to be cut off', () => node.runtime?.isCutOff === true, 60_000, 10);
}
