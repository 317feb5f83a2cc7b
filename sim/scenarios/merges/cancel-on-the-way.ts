/**
 * A run is cancelled on a node whose cell has just closed. In the merge target, the same run number
 * belongs to a different run.
 */
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';
import { startMerge, demandOneCell, twoClusters } from '../two-clusters.ts';

export const cancelOnTheWay: Scenario = {
  name: 'cancel-on-the-way',
  description: 'a cancel that is in flight during a merge does not hit another run',
  proof: { mutants: ['number-outlives-cell'], invariants: ['S44'] },
  scenery: { nodes: 2, absent: 1, slots: 1, takeover: 'two' },
  play(scene) {
    const { senior, junior } = twoClusters(scene);
    const [theirs, ours] = [senior, junior].map(({ leader }) =>
      Array.from({ length: 20 }, () => {
        scene.run(10);
        return scene.submit(modulesOf(1, { kind: 'ok', durationMs: 50_000 }), { node: leader });
      }),
    );
    scene.run(100);
    const { number } = scene.runOf(ours![10]!, junior.leader)!;
    startMerge(scene, junior);
    scene.until('the merge source to close', () => junior.leader.replica?.state.closedFor !== '');
    const { process, runtime } = junior.leader.incarnation!;
    process.run(() =>
      runtime.write({ type: 'cancel', run: number, reason: 'not wanted' }, () => undefined),
    );
    demandOneCell(scene);
    scene.run(5000);
    const hit = theirs!.find((key) => scene.runOf(key, senior.leader)?.phase === 'cancelled');
    scene.demand('S44', hit === undefined, `${hit} was cancelled instead of the intended run`);
  },
};
