/**
 * A leader is partitioned with uncommitted submits, while the majority accepts different runs at
 * the same log indexes.
 */
import { modulesOf } from '../../workload/modules.ts';
import type { SimNode } from '../../sim-node.ts';
import type { Scenario } from '../scenario.ts';

export const oneNumberTwice: Scenario = {
  name: 'one-number-twice',
  description:
    'both sides of a partition accept different runs at the same log indexes, and all runs survive',
  proof: { mutants: ['uncertain-ids-kept'], invariants: ['S37', 'S21'] },
  scenery: { nodes: 5, takeover: 'two' },
  play(scene) {
    const [leader, ...others] = scene.five();
    const [small, large] = [[leader, others[0]], others.slice(1)];
    scene.run(1000);
    scene.split(small, large);
    const submit = (modules: number, node: SimNode): string => {
      scene.run(10);
      return scene.submit(modulesOf(modules, { kind: 'ok', durationMs: 500 }), { node });
    };
    const keys = Array.from({ length: 20 }, () => submit(1, leader));
    const next = scene.newLeader(large);
    keys.push(...Array.from({ length: 20 }, () => submit(2, next)));
    scene.run(25_000);
    scene.healAll();
    for (const key of keys) {
      const { requestKey } = scene.demandSuccess(key, 60_000);
      scene.demand(
        'S21',
        requestKey === key,
        `the run ID returned for request ${key} now belongs to request ${requestKey}`,
      );
    }
  },
};
