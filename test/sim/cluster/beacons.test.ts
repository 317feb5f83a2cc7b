/** A large, busy cell sends its beacons directly, and gossips them only as often as needed. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { Stage } from '../../../sim/runner/stage.ts';
import { modulesOf } from '../../../sim/workload/modules.ts';

const NODES = 12;
const DAY_MS = 86_400_000;

function idleCell(seed: string): Stage {
  // The real transport notices a silent link only after beacons on it have become stale.
  const network = { cutNoticedMinMs: 9000, cutNoticedMaxMs: 10_000 };
  const stage = new Stage({ seed, mutants: new Set() }, { nodes: NODES, network });
  stage.form();
  stage.run(60_000);
  return stage;
}

function keepBusy(stage: Stage): void {
  stage.submit(modulesOf(1, { kind: 'ok', durationMs: DAY_MS }, { timeoutMs: DAY_MS }));
}

function busyCell(seed: string): Stage {
  const stage = idleCell(seed);
  keepBusy(stage);
  stage.run(30_000);
  return stage;
}

test('nodes rarely gossip unless another node is silent or unreachable [full]', (t) => {
  const stage = busyCell('beacons');
  const { network, init } = stage.cluster;
  const { beaconMs } = init.timing;
  /** Counts the gossiped beacons of 15 intervals, in which all nodes must see each other. */
  const gossiped = (nodes = stage.others()) => {
    stage.run(30_000);
    const before = network.figures.beacons;
    for (let round = 0; round < 15; round++) {
      stage.run(beaconMs);
      for (const { runtime, id } of nodes)
        for (const other of nodes.filter((node) => node.id !== id)) {
          const ageMs = runtime!.context.now() - runtime!.beacons.node(other.id)!.seenAt;
          const intervals = runtime!.context.isConnected(other.id) ? 1 : 3;
          assert.ok(ageMs < (intervals + 0.1) * beaconMs);
        }
    }
    return network.figures.beacons - before;
  };
  assert.equal(gossiped(), NODES);
  const [a, b] = stage.others().filter(({ runtime }) => !runtime!.host.isMember);
  const [c, d] = stage.others(stage.leader).filter(({ runtime }) => runtime!.host.isMember);
  for (const [one, other, each] of [
    [a!, b!, 5],
    [a!, c!, 5],
    [c!, d!, 15],
  ] as const) {
    stage.cut(one, other);
    assert.equal(gossiped(), NODES - 2 + 2 * each);
    stage.heal(one, other);
  }
  assert.equal(gossiped(), NODES);
  const backlog = t.mock.method(a!.runtime!.context.ports.transport, 'queued', () => 1);
  assert.equal(gossiped(), NODES - 1 + 5);
  backlog.mock.restore();
  stage.crash(a!);
  assert.equal(gossiped(stage.others(a!)), (NODES - 1) * 5);
});

test('at most half the nodes gossip when an idle cell becomes busy [full]', (t) => {
  const stage = idleCell('wake');
  const runtimes = stage.others().map(({ runtime }) => runtime!);
  assert.ok(runtimes.every(({ context }) => context.idle.isIdle));
  // The first run establishes the cell, which every node announces.
  stage.submit(modulesOf(1, { kind: 'ok', durationMs: 1 }));
  stage.run(45_000);
  assert.ok(runtimes.every(({ context }) => context.idle.isIdle));
  const publishes = runtimes.map(({ context }) =>
    t.mock.method(context.ports.transport, 'publish'),
  );
  keepBusy(stage);
  stage.run(8000);
  assert.ok(publishes.filter(({ mock }) => mock.callCount() > 0).length <= NODES / 2);
});

// After a one-way cut, the sender has no reason for doubt until the connection closes.
for (const [cut, afterMs] of [
  ['cut', 0],
  ['cutOneWay', 12_100],
] as const)
  test(`two nodes can see each other again within ${afterMs} ms of a link failure (${cut}) [full]`, () => {
    const stage = busyCell(cut);
    const [a, b] = stage.others(stage.leader);
    const sees = (node = a!, other = b!) => {
      const { beacons } = node.runtime!;
      return beacons.isFresh(beacons.node(other.id)!);
    };
    for (let round = 0; round < 15; round++) {
      stage[cut](a!, b!);
      stage.run(afterMs);
      assert.ok(!stage.comes(() => !sees() || !sees(b, a), 40_000, 50), `round ${round}`);
      stage.heal(a!, b!);
      // The next cut falls on another phase of both nodes' timers.
      stage.run(30_000 + round * 1370);
    }
    assert.ok(!a!.runtime!.context.idle.isIdle);
  });

test('a node that is slow to connect triggers gossip only after a few seconds [full]', (t) => {
  const stage = busyCell('newcomer');
  const [newcomer, unreached] = stage.others().filter(({ runtime }) => !runtime!.host.isMember);
  const { beacons, context } = unreached!.runtime!;
  const known = () => beacons.node(newcomer!.id)!;
  const { bootId } = known().beacon;
  stage.crash(newcomer!);
  stage.cut(newcomer!, unreached!);
  stage.run(30_000);
  const publish = t.mock.method(context.ports.transport, 'publish');
  stage.until('a gossiped beacon', () => publish.mock.callCount() > 0);
  stage.boot(newcomer!);
  stage.until('the first beacon', () => known().beacon.bootId !== bootId);
  /** Counts the beacons that the unreached node gossips in three intervals. */
  const gossiped = () => {
    publish.mock.resetCalls();
    stage.run(3 * context.timing.beaconMs);
    assert.ok(beacons.isFresh(known()));
    return publish.mock.callCount();
  };
  assert.deepEqual([gossiped(), gossiped()], [0, 1]);
  assert.ok(!stage.comes(() => !beacons.isFresh(known()), 60_000, 50));
  assert.ok(newcomer!.runtime!.beacons.node(unreached!.id) !== undefined);
});
