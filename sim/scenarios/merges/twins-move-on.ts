/**
 * Two separate cells accept the same request and merge. The merged cell, which now has both
 * duplicate runs, then merges into a third cell.
 */
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';
import { demandOneCell } from '../two-clusters.ts';

export const twinsMoveOn: Scenario = {
  name: 'twins-move-on',
  description: 'one of two duplicate runs continues, even through a second merge',
  proof: { mutants: ['twins-end-each-other'], invariants: ['S107'] },
  scenery: { nodes: 3, absent: 2, takeover: 'two' },
  play(scene) {
    const oldest = scene.newLeader();
    scene.submit(modulesOf(1, { kind: 'ok', durationMs: 10 }));
    const [second, third] = scene.others(oldest);
    const modules = modulesOf(1, { kind: 'ok', durationMs: 30_000 });
    const key = 'asked twice';
    for (const node of [second!, third!]) scene.isolate(node);
    for (const node of [second!, third!]) {
      scene.boot(node);
      scene.submit(modules, { key, node: scene.newLeader([node]) });
      scene.run(1000);
    }
    scene.heal(second!, third!);
    scene.until('the first merge', () => second!.runtime?.cell === third!.runtime?.cell, 20_000);
    scene.run(2000);
    scene.healAll();
    demandOneCell(scene);
    const phases = (): string[] =>
      [...(scene.cluster.leader()?.replica?.state.runs.values() ?? [])]
        .filter(({ requestKey }) => requestKey === key)
        .map(({ phase }) => phase);
    const isDoneOnce = (): boolean => phases().sort().join() === 'cancelled,succeeded';
    scene.demandWithin(
      'L2',
      60_000,
      isDoneOnce,
      () => `expected one cancelled and one succeeded run, found ${phases().join(' and ')}`,
    );
  },
};
