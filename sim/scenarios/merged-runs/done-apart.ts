/**
 * During a partition of two nodes, the old leader runs a deployment. The other node has not yet
 * evaluated the deployment's condition when they merge, and must not deploy again.
 */
import { compileCondition } from '../../../src/pipeline/expressions/condition.ts';
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';
import { demandOneCell } from '../two-clusters.ts';

export const doneApart: Scenario = {
  name: 'done-apart',
  description:
    'conditional effectful items that ran on one side of a partition do not run again after the merge',
  proof: { mutants: ['effects-not-taken'], invariants: ['S43'] },
  scenery: { nodes: 2, takeover: 'two' },
  play(scene) {
    const first = scene.newLeader();
    const [second] = scene.others(first);
    const [build, deploy, check] = modulesOf(
      3,
      { kind: 'ok', durationMs: 2000 },
      { effectful: true },
    );
    const [last] = modulesOf(1, { kind: 'ok', durationMs: 40_000 }, { name: 'last', needs: [2] });
    const foreach = {
      source: { type: 'list', values: [1, 2] },
      failFast: true,
      parallelMax: 0,
    } as const;
    const condition = compileCondition('needs.m0.outputs.sum != 0', {});
    const key = scene.submit(
      [build!, { ...deploy!, needs: [0], foreach, condition }, { ...check!, needs: [1] }, last!],
      { node: first },
    );
    scene.run(100);
    scene.isolate(first);
    scene.demandTakeover(second!);
    scene.healAll();
    demandOneCell(scene);
    scene.demandSuccess(key, 120_000);
  },
};
