/**
 * A partition between two nodes heals just long enough for them to discover each other, but not to
 * merge.
 */
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';

export const cableForAMoment: Scenario = {
  name: 'cable-for-a-moment',
  description: 'two partitioned nodes reconnect only briefly; exclusive modules keep waiting',
  proof: {
    argument:
      'Effectful modules are running on the old leader, so the S20 checker would detect the other node starting them.',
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
