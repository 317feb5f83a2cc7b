/** A minority of the voters cannot rule out a new leader, so its nodes must kill their effects. */
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';

export const minorityPolls: Scenario = {
  name: 'minority-polls',
  description: 'a deposed leader and one voter cannot extend the leases of their effectful modules',
  proof: { mutants: ['any-voter-extends'], invariants: ['S20'] },
  scenery: { nodes: 5, slots: 2 },
  play(scene) {
    const key = scene.submit(modulesOf(5, { kind: 'ok', durationMs: 30_000 }, { effectful: true }));
    scene.run(1000);
    const minority = scene.five().slice(0, 2);
    scene.split(minority);
    scene.run(12_000);
    scene.demand('L3', scene.executionsOf(key).length > 5, 'the majority took over no module');
    scene.healAll();
    scene.demandSuccess(key, 60_000);
  },
};
