/** Schedules of every kind continue on both sides of a partition, while users change them. */
import { isRunFinal } from '../../../src/core/cell/state/state.ts';
import { every } from '../../ports/schedule.ts';
import { scheduledRun, TriggerClient } from '../../workload/triggering.ts';
import { merge, pairOf, partition, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';

export const schedulesApart: Scenario = {
  name: 'schedules-apart',
  description: 'both sides of a partition reach a scheduled time, and it runs once',
  proof: { mutants: ['trigger-origin-local'], invariants: ['S60'] },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    const client = new TriggerClient();
    const [short, long] = [scheduledRun(10), scheduledRun(2500)];
    scene.run(2000);
    client.put(first, 'steady', { schedule: [every(5000)], overlap: 'allow' }, short);
    client.put(first, 'edited', { schedule: [every(7000)], overlap: 'allow' }, short);
    client.put(first, 'skips', { schedule: [every(1000)] }, long);
    client.put(first, 'paused', { schedule: [every(2000)] }, short);
    client.put(first, 'queues', { overlap: 'queue' }, scheduledRun(200));
    client.put(first, 'late', {}, short);
    scene.run(200);
    client.change(first, 'pause', 'paused');
    for (const id of ['a', 'b']) client.fire(first, 'queues', 'webhook', id);
    scene.run(3000);
    client.change(first, 'remove', 'skips');
    client.put(first, 'late', { schedule: [every(2500)] }, short);
    scene.run(3000);
    client.change(first, 'remove', 'late');

    partition(scene, second);
    client.change(second, 'remove', 'paused');
    client.put(second, 'edited', { schedule: [every(7000)], overlap: 'allow' }, scheduledRun(20));
    for (const node of [first, second]) {
      client.put(node, 'twins', { schedule: [every(4000)], overlap: 'allow' }, short);
      client.fire(node, 'queues', 'webhook', node.name);
    }
    scene.run(8000);
    merge(scene);
    client.clearSchedules(scene.leader);
    for (const reason of ['fetching', 'failed'] as const)
      client.fire(scene.leader, 'queues', 'webhook', reason, { reason, detail: '' });
    scene.run(3000);

    const { state } = scene.replica(scene.leader);
    scene.cluster.checkers.triggers.finish(state);
    const runs = [...state.runs.values()];
    scene.demand(
      'L2',
      runs.every(({ phase }) => isRunFinal(phase)),
      'a triggered run has not ended',
    );
    const effects = [...scene.cluster.ledger.records()].filter(({ effectful }) => effectful);
    const occasions = new Set(runs.map(({ requestKey }) => requestKey));
    scene.demand(
      'S61',
      effects.length === occasions.size,
      `${occasions.size} occasions ran their effectful module ${effects.length} times`,
    );
  },
};
