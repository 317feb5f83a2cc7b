/**
 * Two nodes are partitioned and both continue. An exclusive module must never run on both. After
 * healing they merge, and each run appears once.
 */
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';

export const twoApart: Scenario = {
  name: 'two-apart',
  description: 'two nodes are partitioned while one of them runs exclusive modules',
  proof: { mutants: ['rivals-ignored'], invariants: ['S42', 'S20'] },
  scenery: { nodes: 2, takeover: 'two' },
  play(scene) {
    const first = scene.newLeader();
    const [second] = scene.others(first) as [typeof first];
    // The first node runs these one after another, in an order that the second node does not know.
    const only = modulesOf(8, { kind: 'ok', durationMs: 15_000 }, { effectful: true });
    const keys = [
      scene.submit(only, { node: first }),
      scene.submit(modulesOf(8, { kind: 'ok', durationMs: 3000 }), { node: first }),
    ];
    scene.run(100);
    scene.isolate(first);
    scene.demandWithin(
      'L3',
      20_000,
      () => second.runtime?.phase === 'member' && second.replica?.leads === true,
      `${second.name} did not take over`,
    );
    keys.push(scene.submit(modulesOf(2, { kind: 'ok', durationMs: 500 }), { node: first }));
    keys.push(scene.submit(modulesOf(2, { kind: 'ok', durationMs: 500 }), { node: second }));
    scene.run(20_000);
    scene.healAll();
    scene.demandWithin(
      'L5',
      30_000,
      () => first.runtime?.cell === second.runtime?.cell,
      'the two sides did not merge into one cell',
    );
    for (const key of keys) scene.demandSuccess(key, 90_000);
    scene.cluster.checkers.requests.finish(scene.cluster.nodes);
  },
};
