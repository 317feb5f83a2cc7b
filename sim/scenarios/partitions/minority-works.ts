/**
 * Five nodes are partitioned three against two. The majority continues unchanged. The minority
 * accepts new runs in its own cell and leaves the existing runs alone. After healing, the two
 * merge.
 */
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';

export const minorityWorks: Scenario = {
  name: 'minority-works',
  description:
    'five nodes are partitioned three against two; both sides accept runs and merge later',
  proof: { mutants: ['yield-ignored'], invariants: ['S42'] },
  scenery: { nodes: 5, takeover: 'two' },
  play(scene) {
    const [leader, ...others] = scene.five();
    const majority = [leader, ...others.slice(0, 2)];
    const minority = others.slice(2);
    const before = scene.submit(modulesOf(60, { kind: 'ok', durationMs: 10_000 }), {
      node: leader,
    });
    scene.run(1000);
    scene.split(minority, majority);
    const [there] = minority as [typeof leader];
    const alone = scene.submit(modulesOf(4, { kind: 'ok', durationMs: 1000 }), { node: there });
    scene.demandWithin(
      'L9',
      40_000,
      () =>
        [...(there.replica?.state.runs.values() ?? [])].some(
          (run) => run.runId === scene.runIdOf(alone) && run.phase === 'succeeded',
        ),
      'the minority did not run the pipeline submitted to it',
    );
    scene.healAll();
    scene.demandWithin(
      'L5',
      30_000,
      () => new Set(scene.cluster.nodes.map((node) => node.runtime?.cell)).size === 1,
      'the two sides did not merge into one cell',
    );
    const { replica } = scene.newLeader();
    scene.demand(
      'L5',
      replica?.state.lineage.former.length === 0,
      'the majority merged into the minority instead of the reverse',
    );
    for (const key of [before, alone]) scene.demandSuccess(key, 120_000);
    scene.cluster.checkers.requests.finish(scene.cluster.nodes);
  },
};
