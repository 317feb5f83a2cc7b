/** Deliveries arrive during a pause, which ends on only one side of a partition. */
import { scheduledRun, TriggerClient } from '../../workload/triggering.ts';
import { merge, pairOf, partition, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { demandEffects } from './kept-deliveries.ts';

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
