/** Users withdraw scheduled times on one side of a partition, and the other side fires them. */
import { isRunFinal } from '../../../src/core/cell/state/state.ts';
import { every } from '../../ports/schedule.ts';
import { scheduledRun, TriggerClient } from '../../workload/triggering.ts';
import { merge, pairOf, partition, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';

export const withdrawnApart: Scenario = {
  name: 'withdrawn-apart',
  description:
    'one side fires schedules that the other has removed, paused or changed; no effect runs',
  proof: { mutants: ['withdrawn-time-runs'], invariants: ['S105'] },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    const client = new TriggerClient();
    const spec = scheduledRun(10);
    const on = { schedule: [every(5000)], overlap: 'allow' } as const;
    for (const name of ['removed', 'paused', 'changed']) client.put(first, name, on, spec);
    partition(scene, second);
    client.change(first, 'remove', 'removed');
    client.change(first, 'pause', 'paused');
    client.put(first, 'changed', { schedule: [every(999_999_937)] }, spec);
    scene.run(1000);
    const effects = (): number =>
      [...scene.cluster.ledger.records()].filter(({ effectful }) => effectful).length;
    const before = effects();
    scene.run(8000);
    merge(scene);
    const runs = [...scene.replica(scene.leader).state.runs.values()];
    const stopped = new Set(
      runs.filter(({ phase }) => phase === 'cancelled').map((run) => run.spec.trigger!.name),
    );
    scene.demand('S105', effects() === before, 'the effect of a withdrawn time has run');
    scene.demand('S105', stopped.size === 3, `only ${stopped.size} triggers have cancelled runs`);
    scene.demand(
      'L2',
      runs.every(({ phase }) => isRunFinal(phase)),
      'a triggered run has not ended',
    );
  },
};
