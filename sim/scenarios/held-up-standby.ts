/** The second of two machines is held up: a function computes, or a laptop sleeps. Nobody else is gone for that. */
import { modulesOf } from '../runner/stage.ts';
import type { Scenario } from './scenario.ts';

export const heldUpStandby: Scenario = {
  name: 'held-up-standby',
  number: 'near',
  tells: 'the second of two machines is held up for 20 s, and takes nothing from the first one',
  proof: { mutants: ['held-up-goes-on'], invariants: ['L5'] },
  scenery: { nodes: 2, takeover: 'two' },
  play(scene) {
    const first = scene.newLeader();
    const [second] = scene.others(first);
    const key = scene.submit(modulesOf(1, { kind: 'ok', durationMs: 5000 }), { node: first });
    scene.run(3000);
    const before = first.runtime?.cell;
    // So its timers come before anything that the network has for it.
    scene.isolate(second!);
    scene.run(10);
    scene.cluster.pauseNode(second!);
    scene.run(20_000);
    scene.cluster.resumeNode(second!);
    scene.run(500);
    scene.healAll();
    scene.run(5000);
    scene.demand('L5', first.runtime?.cell === before, 'the second one has taken over');
    scene.demandSuccess(key, 60_000);
  },
};
