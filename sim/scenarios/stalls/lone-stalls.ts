/**
 * The only voter has a slow disk, is paused and is suspended: first alone, then while a second node
 * joins. Nobody could take over its modules, so it keeps them. Once three nodes vote, it must not.
 */
import { modulesOf } from '../../runner/stage.ts';
import type { SimNode } from '../../sim-node.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';
import { demandUninterrupted, fillWithEffects, pauseFor, slowDisk, suspendFor } from './script.ts';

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

export const stallAfterGrowth: Scenario = {
  name: 'stall-after-growth',
  description:
    'the only voter hangs just as two more nodes get a vote, and kills its modules in time',
  proof: { mutants: ['sole-voter-lease-kept'], invariants: ['S20'] },
  scenery: { nodes: 3, absent: 2, slots: 1 },
  play(scene) {
    const first = scene.leader;
    const key = fillWithEffects(scene, 60_000);
    scene.bootAll();
    const hasVoters = (): boolean => {
      const { voters, outgoing } = scene.others(first)[0]!.replica?.config ?? {};
      return voters?.length === 3 && outgoing?.length === 0;
    };
    scene.until('three voters', hasVoters, 20_000, 0.5);
    pauseFor(scene, first, 12_000);
    scene.demand('L3', scene.executionsOf(key).length === 2, 'no other node took the module over');
    scene.demandSuccess(key, 90_000);
  },
};
