/** A cell merges into another while a node without a log runs an effectful module for it. */
import { modulesOf } from '../../workload/modules.ts';
import type { SimNode } from '../../sim-node.ts';
import { merge } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { demandUninterrupted } from './script.ts';

export const effectThroughMerge: Scenario = {
  name: 'effect-through-merge',
  description: 'a node without a log carries its effectful module into the merge target',
  proof: {
    argument: 'Without the notice of the close, the node kills the module at its fence deadline.',
  },
  scenery: { nodes: 3, absent: 2, slots: 1, takeover: 'two' },
  play(scene) {
    const [target, source, worker] = scene.cluster.nodes as [SimNode, SimNode, SimNode];
    scene.demandSuccess(scene.submit(modulesOf(1, { kind: 'ok', durationMs: 10 })), 5000);
    scene.isolate(target);
    worker.votes = false;
    scene.bootAll();
    scene.until('a second cell', () => source.replica?.state.sessions.size === 2, 30_000, 10);
    const effects = modulesOf(2, { kind: 'ok', durationMs: 40_000 }, { effectful: true });
    const key = scene.submit(effects, { node: source });
    scene.until('both effects to start', () => scene.executionsOf(key).length === 2, 5000, 10);
    scene.pause(1000);
    merge(scene);
    demandUninterrupted(scene, key, 'the merge');
    scene.demandSuccess(key, 60_000);
  },
};
