/** Deliveries arrive during a pause, which ends on only one side of a partition. */
import { scheduledRun, TriggerClient } from '../../workload/triggering.ts';
import { merge, pairOf, partition, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';

const NAMES = ['resumed-by-first', 'resumed-by-second', 'resumed-last'] as const;

export const keptDeliveriesApart: Scenario = {
  name: 'kept-deliveries-apart',
  description: 'both sides of a partition keep deliveries during a pause, and each runs once',
  proof: { mutants: ['merged-delivery-stays-paused'], invariants: ['S286'] },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    const client = new TriggerClient();
    scene.run(2000);
    for (const name of NAMES) client.put(first, name, { overlap: 'queue' }, scheduledRun(50));
    scene.run(500);
    for (const name of NAMES) client.change(first, 'pause', name);
    scene.run(500);
    for (const name of NAMES) client.fire(first, name, 'webhook', 'before');

    partition(scene, second);
    for (const name of NAMES)
      for (const node of [first, second])
        for (const id of ['both', node.name]) client.fire(node, name, 'webhook', id);
    scene.run(2000);
    demandEffects(scene, 0);
    client.change(first, 'resume', NAMES[0]);
    client.change(second, 'resume', NAMES[1]);
    scene.run(3000);
    merge(scene);
    demandEffects(scene, 8);
    client.change(scene.leader, 'resume', NAMES[2]);
    scene.run(5000);
    demandEffects(scene, 12);
  },
};

export const keptDeliveriesFailover: Scenario = {
  name: 'kept-deliveries-failover',
  description: 'a new leader runs the deliveries of a pause, and fails one whose fetch fails',
  proof: { mutants: ['paused-delivery-dropped'], invariants: ['S285'] },
  scenery: { nodes: 3 },
  play(scene) {
    const first = scene.newLeader();
    const [other] = scene.others(first);
    const client = new TriggerClient();
    scene.run(2000);
    client.put(first, 'hook', {}, scheduledRun(50));
    scene.run(500);
    client.change(first, 'pause', 'hook');
    scene.run(500);
    for (const id of ['a', 'b']) client.fire(other!, 'hook', 'webhook', id);
    for (const id of ['slow', 'gone'])
      client.fire(other!, 'hook', 'webhook', id, { reason: 'fetching', detail: '' });
    scene.run(500);
    scene.isolate(first);
    scene.run(8000);
    client.fire(other!, 'hook', 'webhook', 'slow');
    client.fire(other!, 'hook', 'webhook', 'gone', { reason: 'failed', detail: 'no such commit' });
    scene.run(1000);
    demandEffects(scene, 0);
    client.change(other!, 'resume', 'hook');
    scene.healAll();
    scene.run(10_000);
    demandEffects(scene, 3);
  },
};

function demandEffects(scene: Scene, expected: number): void {
  const { length } = [...scene.cluster.ledger.records()].filter(({ effectful }) => effectful);
  scene.demand('S285', length === expected, `${length} deliveries have run, not ${expected}`);
}
