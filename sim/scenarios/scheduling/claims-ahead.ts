/**
 * Short items on slow disks keep their slots busy, because nodes queue claims. The queues yield to
 * a pause, a drain, a cancel, a higher priority and an idle node (S124), and survive the loss of a
 * node and a partition.
 *
 * @invariant S124 On a reachable node, no queued claim starts after a pause, a drain or a cancel
 *   was answered, or before a waiting module of a higher priority. An idle node takes queued claims
 *   over.
 */
import { ordinaryRun } from '../../../src/core/cell/spec/policy.ts';
import type { ModuleSpec } from '../../../src/core/cell/spec/types.ts';
import type { WriteRequest } from '../../../src/protocol/messages.ts';
import { modulesOf } from '../../workload/modules.ts';
import type { SimNode } from '../../sim-node.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';
import { demandOneCell } from '../two-clusters.ts';

const SLOTS = 2;
const NODES = 3;
/** The duration of the items whose queues are recalled. They are long enough to be seen waiting. */
const ITEM_MS = 2000;

export const claimsAhead: Scenario = {
  name: 'claims-ahead',
  description:
    'short items wait in the queues of full nodes, which yield to pauses, drains, cancels, priorities and idle nodes',
  proof: {
    mutants: [
      'queue-kept-in-pause',
      'queue-ignores-priority',
      'queue-not-taken-over',
      'queued-loss-counted',
      'long-module-queued',
      'returned-claim-started',
    ],
    invariants: ['S121', 'S122', 'S123', 'S124'],
  },
  scenery: { nodes: NODES, slots: SLOTS, diskMeanMs: 5, takeover: 'always' },
  play(scene) {
    busySlots(scene);
    scene.demandSuccess(scene.submit(list(18, 7000)), 30_000);
    pauses(scene);
    priority(scene);
    takeOver(scene);
    cancel(scene);
    lostNode(scene);
    partition(scene);
  },
};

function list(length: number, durationMs: number): ModuleSpec[] {
  const values = Array.from({ length }, (_, at) => at);
  const foreach = { source: { type: 'list', values }, failFast: true, parallelMax: 0 } as const;
  // An item would exceed this timeout if its time in a queue counted.
  return modulesOf(1, { kind: 'ok', durationMs }, { foreach, timeoutMs: 1.5 * durationMs });
}

function queuedOn(scene: Scene, key: string, node?: SimNode): number {
  return (scene.runOf(key)?.modules ?? []).filter(
    ({ phase, attempt, nodeId }) =>
      phase === 'claimed' && attempt === 0 && (node === undefined || nodeId === node.id),
  ).length;
}

/** Submits a list, and returns its key once all slots have just started an item and have a queue. */
function fill(scene: Scene, length: number, slots = NODES * SLOTS): string {
  const key = scene.submit(list(length, ITEM_MS));
  scene.until('full queues', () => queuedOn(scene, key) === slots, 10_000, 1);
  scene.run(200);
  return key;
}

/** Sends a write to the leader, and waits for its reply. */
export function write(scene: Scene, request: WriteRequest): void {
  let isAnswered = false;
  const { process, runtime } = scene.leader.incarnation!;
  process.run(() => runtime.write(request, () => void (isAnswered = true)));
  scene.until(`the reply to ${request.type}`, () => isAnswered, 10_000, 1);
}

function demandNoStart(scene: Scene, key: string, after: string, node?: SimNode): void {
  const count = (): number =>
    scene.executionsOf(key).filter((one) => node === undefined || one.node === node.id).length;
  const before = count();
  scene.run(1.5 * ITEM_MS);
  scene.demand('S124', count() === before, `an item started after ${after}`);
}

export function demandOnce(scene: Scene, key: string, items: number): void {
  scene.demandSuccess(key, 60_000);
  const { length } = scene.executionsOf(key);
  scene.demand('S123', length === items, `${items} items had ${length} executions`);
}

function busySlots(scene: Scene): void {
  const [items, durationMs] = [360, 30];
  const key = scene.submit(list(items, durationMs));
  demandOnce(scene, key, items);
  const all = scene.executionsOf(key);
  const spanMs = Math.max(...all.map(({ endedAt }) => endedAt)) - all[0]!.startedAt;
  const busy = (items * durationMs) / (spanMs * NODES * SLOTS);
  scene.demand('L2', busy > 0.9, `the slots were busy for ${Math.round(100 * busy)} % of the time`);
}

function pauses(scene: Scene): void {
  const key = fill(scene, 60);
  const run = scene.runOf(key)!.number;
  const [node] = scene.others(scene.leader);
  const switches: readonly ((on: boolean) => WriteRequest)[] = [
    (on) => ({ type: 'pauseRun', run, on, reason: '' }),
    (on) => ({ type: 'pauseQueue', on, reason: '' }),
    (on) => ({ type: 'drain', node: node!.id, on }),
  ];
  for (const request of switches) {
    const { type } = request(true);
    const where = type === 'drain' ? node : undefined;
    write(scene, request(true));
    scene.demand('S124', queuedOn(scene, key, where) === 0, `claims are queued after ${type}`);
    demandNoStart(scene, key, type, where);
    write(scene, request(false));
    scene.until('a queue', () => queuedOn(scene, key, node) > 0, 10_000, 1);
  }
  demandOnce(scene, key, 60);
}

function priority(scene: Scene): void {
  const key = fill(scene, 30);
  const before = scene.executionsOf(key).length;
  const policy = { ...ordinaryRun, priority: 9 };
  const urgent = scene.submit(modulesOf(NODES * SLOTS, { kind: 'ok', durationMs: 500 }), {
    policy,
  });
  scene.until('an urgent module', () => scene.executionsOf(urgent).length > 0, 30_000, 20);
  const passed = scene.executionsOf(key).length - before;
  scene.demand('S124', passed === 0, `${passed} items started before a higher priority`);
  demandOnce(scene, key, 30);
}

/** The last items of a list wait on two nodes when the third becomes available. */
function takeOver(scene: Scene): void {
  const [spare] = scene.others(scene.leader);
  write(scene, { type: 'drain', node: spare!.id, on: true });
  scene.run(10_000);
  const key = fill(scene, 12, 2 * SLOTS);
  write(scene, { type: 'drain', node: spare!.id, on: false });
  scene.run(ITEM_MS / 4);
  const taken = scene.executionsOf(key).filter(({ node }) => node === spare!.id);
  scene.demand('S124', taken.length === SLOTS, 'an idle node did not take over queued claims');
  demandOnce(scene, key, 12);
}

function cancel(scene: Scene): void {
  const key = fill(scene, 30);
  write(scene, { type: 'cancel', run: scene.runOf(key)!.number, reason: '' });
  demandNoStart(scene, key, 'its run was cancelled');
}

function lostNode(scene: Scene): void {
  for (const victim of [scene.others(scene.leader)[0]!, scene.leader]) {
    const key = fill(scene, 24);
    scene.crash(victim, 'power');
    scene.demandSuccess(key, 60_000);
    scene.boot(victim);
    scene.run(8000);
  }
}

function partition(scene: Scene): void {
  const key = fill(scene, 120);
  const [away] = scene.others(scene.leader);
  scene.isolate(away!);
  scene.run(5000);
  scene.demandCell(away!);
  scene.run(2 * ITEM_MS);
  scene.healAll();
  demandOneCell(scene);
  scene.demandSuccess(key, 60_000);
}
