/**
 * A partition between two nodes heals just long enough for them to discover each other, but not to
 * merge.
 */
import { modulesOf } from '../runner/stage.ts';
import type { Scenario } from './scenario.ts';

export const cableForAMoment: Scenario = {
  name: 'cable-for-a-moment',
  number: 'near',
  tells:
    'two machines that went on apart see each other for a moment: what only one may do waits on',
  proof: {
    argument:
      'Effectful modules are under way at the one that led, and the checker of S20 sees when the other one begins them.',
  },
  scenery: { nodes: 2, takeover: 'two' },
  play(scene) {
    const first = scene.newLeader();
    const [second] = scene.others(first);
    const modules = modulesOf(8, { kind: 'ok', durationMs: 15_000 }, { effectful: true });
    const key = scene.submit(modules, { node: first });
    scene.run(100);
    scene.isolate(first);
    scene.demandTakeover(second!);
    scene.healAll();
    scene.run(300);
    scene.isolate(first);
    scene.run(30_000);
    scene.healAll();
    scene.demandSuccess(key, 120_000);
  },
};
