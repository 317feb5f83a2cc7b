/**
 * The only voter has a slow disk, is paused and is suspended: first alone, then while a second node
 * joins. Nobody could take over its modules, so it keeps them.
 */
import { modulesOf } from '../../workload/modules.ts';
import type { SimNode } from '../../sim-node.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';
import { demandUninterrupted, pauseFor, slowDisk, suspendFor } from './script.ts';

export const loneStalls: Scenario = {
  name: 'lone-stalls',
  description: 'the only voter stalls, alone and while a second node joins, and kills no module',
  proof: { mutants: ['sole-voter-fences'], invariants: ['S193'] },
  scenery: { nodes: 2, absent: 1, slots: 2, takeover: 'two' },
  play(scene) {
    const [first, second] = scene.cluster.nodes as [SimNode, SimNode];
    const [effect, locked] = modulesOf(2, { kind: 'ok', durationMs: 200_000 }, { timeoutMs: 0 });
    const policy = { priority: 0, hedgeFactor: 0, limits: [{ key: 'database', max: 1 }] };
    const key = scene.submit([
      { ...effect!, effectful: true },
      { ...locked!, policy },
    ]);
    scene.until('both modules to start', () => scene.executionsOf(key).length === 2, 5000, 10);
    stall(scene, first, 30_000);
    demandUninterrupted(scene, key, 'a stall of the only node');

    scene.boot(second);
    scene.pause(2000);
    stall(scene, first, 10_000);
    const hasStandby = (): boolean => scene.replica(first).config.standbys.length === 1;
    scene.until('the second node to join', hasStandby, 30_000, 10);
    stall(scene, first, 10_000);
    suspendFor(scene, first, 60_000);
    scene.demandSuccess(key, 200_000);
    scene.demand('S193', scene.executionsOf(key).length === 2, 'a module ran twice');
  },
};

function stall(scene: Scene, node: SimNode, ms: number): void {
  slowDisk(scene, node, ms / 2);
  scene.submit(modulesOf(1, { kind: 'ok', durationMs: 10 }), { node });
  scene.run(ms);
  pauseFor(scene, node, ms);
  node.diskFault = undefined;
  scene.run(ms / 2);
  suspendFor(scene, node, ms);
  scene.run(2000);
}
