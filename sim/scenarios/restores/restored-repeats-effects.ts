/** A restored leader works alone, and repeats some effects that the other branch has had. */
import type { ModuleSpec } from '../../../src/core/cell/spec/types.ts';
import { putBack, takeImage } from '../../faults/restores.ts';
import { modulesOf } from '../../workload/modules.ts';
import { chain, pairOf, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { demandReconciled, demandReported } from './script.ts';

function effect(name: string, durationMs: number, needs: number[] = []): ModuleSpec[] {
  return modulesOf(1, { kind: 'ok', durationMs }, { name, needs, effectful: true });
}

export const restoredRepeatsEffects: Scenario = {
  name: 'restored-repeats-effects',
  description: 'after the merge, a condition names the effectful modules that ran on both branches',
  proof: { argument: 'It requires the names of the repeated effects, and of no other module.' },
  scenery: TWO_NODES,
  play(scene) {
    const [first] = pairOf(scene);
    const finish = (...keys: string[]): void => {
      for (const key of keys) scene.demandSuccess(key, 90_000);
    };
    finish(scene.submit(effect('earlier', 100)));
    const pending = scene.submit([...chain(2000), ...effect('pending', 100, [0])]);
    const running = scene.submit(effect('running', 2000));
    scene.run(500);
    const image = takeImage(first);
    // A schedule gives its run the same request key on both branches.
    finish(pending, running, scene.submit(effect('scheduled', 100), { key: 'tonight' }));
    finish(scene.submit(effect('forgotten', 100)));
    scene.run(1500);
    scene.blackout();
    putBack(scene.cluster, image);
    scene.boot(first);
    finish(pending, running, scene.submit(effect('alone', 100), { node: first }));
    scene.submit(effect('scheduled', 100), { key: 'tonight' });
    scene.run(5000);
    demandReconciled(scene);
    const report = demandReported(scene, first);
    const names = report.match(/\w+(?= of run )/g)?.toSorted() ?? [];
    scene.demand('S221', names.join() === 'pending,running,scheduled', `the report is: ${report}`);
    scene.until('the node has left', scene.leave(first), 30_000, 1);
    demandReconciled(scene);
    scene.demand('S221', demandReported(scene, first) === report, 'a restart changed the report');
  },
};
