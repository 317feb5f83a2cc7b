/**
 * A module crashes every node that runs it, as one does that exceeds a pod's memory limit. Only that
 * module may fail, although short modules keep the nodes full and commands are resent. Modules that
 * were lost twice then go through a partition and a merge.
 */
import { startResending } from '../../faults/resending.ts';
import { modulesOf } from '../../workload/modules.ts';
import type { SimNode } from '../../sim-node.ts';
import { merge, pairOf, partition, send, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';

export const crashingModule: Scenario = {
  name: 'crashing-module',
  description: 'a module that crashes its nodes fails alone, and its neighbours succeed',
  proof: { mutants: ['suspect-not-alone', 'suspect-holds-no-node'], invariants: ['S220', 'L2'] },
  scenery: TWO_NODES,
  play(scene) {
    const { cluster } = scene;
    startResending({
      cluster,
      random: cluster.random,
      after: (ms, action) => void cluster.kernel.after(ms, undefined, action),
      count: () => undefined,
      mix: { resendRate: 0.03 },
    });
    const [leader, worker] = pairOf(scene);
    send(scene, leader, { type: 'drain', node: leader.id, on: true });
    busyNode(scene, worker);
    partitioned(scene, leader, worker);
  },
};

function submit(scene: Scene, count: number, durationMs: number): string {
  return scene.submit(modulesOf(count, { kind: 'ok', durationMs }, { timeoutMs: 0 }));
}

/** Crashes and restarts the node once all of these runs are running on it. */
function crashUnder(scene: Scene, node: SimNode, keys: readonly string[]): void {
  const isRunning = (key: string): boolean =>
    scene.executionsOf(key).some(({ end }) => end === 'running');
  const haveStarted = scene.cluster.runUntil(() => keys.every(isRunning), 30_000, 100);
  scene.demand('L2', haveStarted, 'a module did not get a node');
  scene.run(200);
  scene.crash(node);
  scene.run(200);
  scene.boot(node);
}

function busyNode(scene: Scene, worker: SimNode): void {
  const [harmless, greedy] = [submit(scene, 1, 5000), submit(scene, 1, 60_000)];
  crashUnder(scene, worker, [harmless, greedy]);
  crashUnder(scene, worker, [harmless, greedy]);
  const pause = (on: boolean): void =>
    send(scene, scene.leader, {
      type: 'pauseRun',
      run: scene.runOf(greedy)!.number,
      on,
      reason: '',
    });
  pause(true);
  const stream = submit(scene, 120, 2000);
  scene.demandSuccess(harmless, 30_000);
  scene.run(5000);
  pause(false);
  crashUnder(scene, worker, [greedy]);
  const isSpared = scene.demandSuccess(stream, 120_000).modules.every(({ losses }) => losses === 0);
  scene.demand('S220', isSpared, 'the last crash hit another module');
  const code = scene.runOf(greedy)!.modules[0]!.outcome?.error?.code;
  scene.demand('L2', code === 'POISON', 'the third loss did not fail the module');
}

function partitioned(scene: Scene, leader: SimNode, worker: SimNode): void {
  const suspects = submit(scene, 4, 25_000);
  crashUnder(scene, worker, [suspects]);
  crashUnder(scene, worker, [suspects]);
  const others = submit(scene, 8, 3000);
  send(scene, leader, { type: 'drain', node: leader.id, on: false });
  scene.run(8000);
  partition(scene, worker);
  // Each side counts a third loss for the other's suspect, whose success must win in the merge.
  scene.run(15_000);
  merge(scene);
  for (const key of [others, suspects]) scene.demandSuccess(key, 200_000);
}
