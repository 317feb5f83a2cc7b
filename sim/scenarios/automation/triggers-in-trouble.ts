/**
 * Triggers stop doing their work without any run failing. Each problem is notified once, although
 * the leader dies, a write is resent and the cells split and merge, and it ends with its cause.
 *
 * @invariant S150 A problem of a trigger is notified once, whichever leader or cell finds it.
 * @invariant L30 A problem of a trigger reaches every receiver of failures, and ends with its
 *   cause.
 */
import { openAlerts } from '../../../src/features/triggers/core/alerts.ts';
import type { WriteRequest } from '../../../src/protocol/messages.ts';
import { urlOf } from '../../checkers/automation/notifications.ts';
import type { SimNode } from '../../sim-node.ts';
import { addReceiver } from '../../workload/notifying.ts';
import { setSecret } from '../../workload/secrets.ts';
import { scheduledRun, TriggerClient } from '../../workload/triggering.ts';
import { merge, pairOf, partition, send, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';

const PROBLEMS = ['bad-signatures', 'overdue', 'unplaceable', 'unwatched'];

export const triggersInTrouble: Scenario = {
  name: 'triggers-in-trouble',
  description: 'problems of triggers are notified once across a crash, a partition and a merge',
  proof: {
    mutants: ['drained-node-fits', 'unwatched-not-notified', 'trigger-alert-repeated'],
    invariants: ['L30', 'S150'],
  },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    send(scene, first, addReceiver(first, 'ops', ['failure']));
    const client = new TriggerClient();
    addTriggers(scene, client, first);
    for (const node of [first, second]) drain(scene, node, true);
    client.fire(first, 'nightly', 'manual', 'once');
    for (const write of ['a', 'a', 'b', 'b']) mark(scene, 'hook', 'rejected', write);
    scene.run(6000);
    scene.demand('S150', !open(first).includes('bad-signatures'), 'a resent write was counted');
    mark(scene, 'hook', 'rejected', 'c');

    // The leader dies after it has reported some problems, and while it is timing the others.
    scene.run(20_000);
    scene.crash(first);
    scene.demandTakeover(second);
    scene.boot(first);
    merge(scene);
    demandNotified(scene, 'ops', 150_000);

    const [leader, standby] = pairOf(scene);
    partition(scene, standby);
    send(scene, leader, addReceiver(leader, 'late', ['failure']));
    scene.run(70_000);
    merge(scene);
    demandNotified(scene, 'late', 20_000);
    demandNotified(scene, 'ops', 0);

    for (const node of [first, second]) drain(scene, node, false);
    mark(scene, 'hook', 'verified', 'd');
    const left = (): string => [...open(first), ...open(second)].join();
    scene.demandWithin(
      'L30',
      20_000,
      () => left() === '',
      () => `[${left()}] outlasted the cause`,
    );
  },
};

function addTriggers(scene: Scene, client: TriggerClient, node: SimNode): void {
  const filters = { events: [], branches: [], tags: [], payload: '', params: {} };
  const webhook = {
    provider: 'github',
    secret: 'A',
    ...filters,
    runsMax: 9,
    fetches: false,
  } as const;
  const times = { settledMs: 1000, pollMs: 1000 };
  const files = { path: '/in', glob: ['*'], ...times, param: 'f', labels: [], node: node.id };
  send(scene, node, setSecret(node, 'A', 1));
  client.put(node, 'nightly', { expectMs: 60_000 }, scheduledRun(10));
  client.put(node, 'inbox', { files }, scheduledRun(10));
  client.put(node, 'hook', { webhook }, scheduledRun(10));
  scene.run(200);
}

function drain(scene: Scene, node: SimNode, on: boolean): void {
  send(scene, scene.leader, { type: 'drain', node: node.id, on, write: `${node.name} ${on}` });
}

function mark(
  scene: Scene,
  name: string,
  kind: Extract<WriteRequest, { type: 'triggerMark' }>['mark'],
  write: string,
): void {
  const row = scene.replica(scene.leader).state.tables.triggers.rows.get(name)![0]!.id;
  send(scene, scene.leader, { type: 'triggerMark', name, row, mark: kind, write });
}

function open({ replica }: SimNode): string[] {
  return replica === undefined ? [] : openAlerts(replica.state).map(({ code }) => code);
}

/** A notification that is sent again with the same ID counts once, because delivery may repeat it. */
function demandNotified(scene: Scene, receiver: string, withinMs: number): void {
  const got = (): string[] => {
    const accepted = scene.cluster.receivers.accepted(urlOf(receiver));
    return [...new Map(accepted.map(({ id, problem = '' }) => [id, problem])).values()].sort();
  };
  const message = (): string => `${receiver} was notified of [${got().join()}]`;
  scene.cluster.runUntil(() => PROBLEMS.every((code) => got().includes(code)), withinMs, 250);
  scene.demand(
    'L30',
    PROBLEMS.every((code) => got().includes(code)),
    message,
  );
  scene.demand('S150', got().length === PROBLEMS.length, message);
}
