/**
 * Both sides of a partition finish the same run, and the merge source cannot reach the receiver for
 * a while. After the merge, only what is still owed is sent. Then a trigger cannot start its run.
 */
import { urlOf } from '../../checkers/automation/notifications.ts';
import { DELIVERED } from '../../ports/notifier.ts';
import { addReceiver } from '../../workload/notifying.ts';
import { removeSecret, setSecret } from '../../workload/secrets.ts';
import { scheduledRun, TriggerClient } from '../../workload/triggering.ts';
import { chain, merge, pairOf, partition, send, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';

export const notifiedApart: Scenario = {
  name: 'notified-apart',
  description: 'runs end on both sides of a partition; the merge sends only what is still owed',
  proof: {
    mutants: ['notification-id-of-cell', 'cancel-notified', 'refused-run-not-notified'],
    invariants: ['S70', 'S71', 'L24'],
  },
  scenery: TWO_NODES,
  play(scene) {
    const { receivers, checkers } = scene.cluster;
    const [source, target] = pairOf(scene);
    send(scene, source, addReceiver(source, 'ops', ['success', 'failure']));
    const cancelled = scene.submit(chain(5000));
    const shared = scene.submit(chain(3000));
    scene.run(200);
    send(scene, source, { type: 'cancel', run: scene.runOf(cancelled)!.number, reason: '' });
    partition(scene, target);
    const early = scene.submit(chain(10), { node: source });
    scene.run(15_000);
    receivers.react = () => ({ type: 'retry', error: 'HTTP 503', afterMs: 600_000 });
    const late = scene.submit(chain(10), { node: source });
    scene.run(2000);
    receivers.react = () => DELIVERED;
    merge(scene);

    const got = receivers.accepted(urlOf('ops'));
    const counts = [shared, early, late].map(
      (key) => got.filter(({ run }) => run?.id === scene.runIdOf(key)).length,
    );
    scene.demand('L24', counts.join() === '2,1,1', `the runs were notified ${counts.join()} times`);
    refuseTriggeredRun(scene);
    checkers.notifications.finish(scene.replica(scene.leader).state);
  },
};

/** Fires a trigger after its secret has been removed, which must be reported as a failure. */
function refuseTriggeredRun(scene: Scene): void {
  const { leader } = scene;
  const client = new TriggerClient();
  const modules = chain(10).map((module) => ({ ...module, secrets: ['A'] }));
  send(scene, leader, setSecret(leader, 'A', 1));
  client.put(leader, 'deploy', {}, { ...scheduledRun(10), modules });
  scene.run(200);
  send(scene, leader, removeSecret('A', 2));
  client.fire(leader, 'deploy', 'webhook', 'push');
  const isReported = (): boolean =>
    scene.cluster.receivers
      .accepted(urlOf('ops'))
      .some(({ event, unstarted }) => event === 'failure' && unstarted?.trigger === 'deploy');
  scene.demandWithin('L24', 2000, isReported, 'the refused run of a trigger was not reported');
}
