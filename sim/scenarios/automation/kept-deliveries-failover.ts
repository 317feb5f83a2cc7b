/** Deliveries arrive during a pause, and the leader changes before it ends. */
import { scheduledRun, TriggerClient } from '../../workload/triggering.ts';
import type { Scenario } from '../scenario.ts';
import { demandEffects } from './kept-deliveries.ts';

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
