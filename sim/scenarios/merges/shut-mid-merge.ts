/** One of three nodes founds a cell, starts an effect there, and is cut off while it merges back. */
import { every } from '../../ports/schedule.ts';
import { modulesOf } from '../../workload/modules.ts';
import { scheduledRun, TriggerClient } from '../../workload/triggering.ts';
import { merge } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { startMerge } from '../two-clusters.ts';

export const shutMidMerge: Scenario = {
  name: 'shut-mid-merge',
  description:
    'a node leaves in the middle of its merge, and the majority still runs its schedules',
  proof: { mutants: ['merge-holds-schedules'], invariants: ['L12'] },
  scenery: { nodes: 3, takeover: 'two' },
  play(scene) {
    const office = scene.newLeader();
    const laptop = scene.others(office)[0]!;
    const client = new TriggerClient();
    client.put(office, 'nightly', {}, scheduledRun(10));
    scene.run(1000);
    scene.isolate(laptop);
    scene.demandCell(laptop);
    const effect = modulesOf(1, { kind: 'ok', durationMs: 30_000 }, { effectful: true });
    const own = scene.submit(effect, { node: laptop });
    scene.until('the effect to start', () => scene.runOf(own, laptop)?.phase === 'running');
    client.put(office, 'nightly', { schedule: [every(3000)] }, scheduledRun(10));
    startMerge(scene, { nodes: [laptop], leader: laptop });
    scene.isolate(laptop);

    const { state } = scene.replica(office);
    const since = state.appliedIndex;
    scene.run(12_000);
    scene.demand('L12', state.lineage.divergedCells.size > 0, 'the merge was not interrupted');
    scene.demand(
      'L12',
      [...state.finished.values()].some(
        ({ number, phase }) => number > since && phase === 'succeeded',
      ),
      'the majority has stopped running its schedule',
    );
    merge(scene);
    scene.demandSuccess(own, 60_000);
  },
};
