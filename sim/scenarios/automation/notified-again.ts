/**
 * The leader dies after a receiver has accepted a notification and before the log says so. Other
 * receivers hang, refuse, or ask for a delay. Then a node restarts, dies, and leaves one alone.
 *
 * @invariant S74 Nothing is sent early or in excess: `Retry-After` is honoured, a brief restart is
 *   not reported, and a stall is reported once.
 */
import type { Occurrence } from '../../../src/records/automation/notifications.ts';
import { urlOf } from '../../checkers/automation/notifications.ts';
import { DELIVERED, type Reaction } from '../../ports/notifier.ts';
import { addReceiver } from '../../workload/notifying.ts';
import { chain, send } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';

export const notifiedAgain: Scenario = {
  name: 'notified-again',
  description: 'the leader dies between sending a notification and recording it; receivers fail',
  proof: {
    mutants: [
      'notified-before-sending',
      'failed-delivery-hidden',
      'retry-after-ignored',
      'alert-at-once',
      'stall-repeated',
    ],
    invariants: ['S72', 'S73', 'S74'],
  },
  scenery: { nodes: 3 },
  play(scene) {
    send(scene, scene.leader, addReceiver(scene.leader, 'ops', ['success', 'offline', 'stalled']));
    killWhileSending(scene);
    breakReceivers(scene);
    loseNodes(scene);
  },
};

function heard(scene: Scene, event: Occurrence['event']) {
  return scene.cluster.receivers.accepted(urlOf('ops')).filter((one) => one.event === event);
}

function killWhileSending(scene: Scene): void {
  const first = scene.newLeader();
  scene.submit(chain(10));
  scene.demandWithin('L24', 2000, () => heard(scene, 'success').length > 0, 'nothing was sent');
  scene.crash(first);
  scene.run(20_000);
  const ids = heard(scene, 'success').map(({ id }) => id);
  scene.demand('L24', ids.length === 2, `it was sent ${ids.length} times instead of twice`);
  scene.boot(first);
  scene.run(10_000);
  scene.demand('S74', heard(scene, 'offline').length === 0, 'a brief restart was reported');
}

function breakReceivers(scene: Scene): void {
  const { receivers } = scene.cluster;
  const reactions: Record<string, Reaction> = {
    hanging: { type: 'hangs' },
    refusing: { type: 'refused', error: 'HTTP 404' },
    busy: { type: 'retry', error: 'HTTP 429', afterMs: 8000 },
  };
  const names = Object.keys(reactions);
  for (const name of names) send(scene, scene.leader, addReceiver(scene.leader, name, ['success']));
  receivers.react = (url) => reactions[names.find((name) => urlOf(name) === url)!] ?? DELIVERED;
  for (let run = 0; run < 3; run++) scene.submit(chain(10));
  scene.run(7000);
  scene.demand('L24', heard(scene, 'success').length === 5, 'one receiver delayed another');
  const tries = receivers.arrivals.filter(({ url }) => url === urlOf('busy')).length;
  scene.demand('S74', tries === 1, `a receiver that asked for 8 s got ${tries} attempts in 7 s`);
  receivers.react = () => DELIVERED;
  const counts = (): string => names.map((name) => receivers.accepted(urlOf(name)).length).join();
  scene.demandWithin(
    'L24',
    30_000,
    () => counts() === '3,0,3',
    () => `they got ${counts()}`,
  );
}

function loseNodes(scene: Scene): void {
  const [first, second, third] = scene.three();
  scene.crash(second);
  scene.crash(third);
  scene.run(45_000);
  const stalls = heard(scene, 'stalled').map(({ node }) => node);
  scene.demand('S74', stalls.join() === first.name, `the stall was reported by [${stalls.join()}]`);
  scene.boot(second);
  scene.run(85_000);
  const offline = heard(scene, 'offline').map(({ node }) => node);
  scene.demand('S74', offline.join() === third.name, `[${offline.join()}] were reported offline`);
}
