/** A node joins a cell that needs no more members, loses power, and restarts without a network. */
import type { Scenario } from '../scenario.ts';

export const workerLosesPower: Scenario = {
  name: 'worker-loses-power',
  description:
    'a worker that loses power just after joining waits for its cell instead of founding one',
  proof: { mutants: ['known-cell-late'], invariants: ['L5'] },
  scenery: { nodes: 8, absent: 1 },
  play(scene) {
    const worker = scene.cluster.nodes.at(-1)!;
    scene.boot(worker);
    scene.until('a session', () => worker.runtime?.phase === 'worker', 10_000, 10);
    scene.run(1500);
    scene.crash(worker, 'power');
    scene.isolate(worker);
    scene.boot(worker);
    scene.run(5000);
    scene.demand('L5', worker.runtime?.phase === 'seeking', 'the worker founded a second cell');
  },
};
