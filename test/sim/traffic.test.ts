/** Growth of cost (docs/internals/raft.md), pinned: 300 nodes, which take long, are in `npm run bench -- sim`. */
import assert from 'node:assert/strict';
import test, { mock } from 'node:test';
import { quietTraffic } from '../../sim/scenarios/traffic.ts';
import { modulesOf, Stage } from '../../sim/runner/stage.ts';

const pinned = [
  {
    nodes: 3,
    messages: 4.13,
    bytes: 358,
    leaderMessages: 6.13,
    leaderBytes: 542,
    channels: { raft: 10, work: 2, gossip: 0.4 },
  },
  {
    nodes: 30,
    messages: 7.78,
    bytes: 950,
    leaderMessages: 35.37,
    leaderBytes: 3453,
    channels: { work: 29, raft: 30, gossip: 174.4 },
  },
  {
    nodes: 100,
    messages: 11.17,
    bytes: 1420,
    leaderMessages: 74.22,
    leaderBytes: 6923,
    channels: { raft: 30, work: 99, gossip: 988.08 },
  },
];

for (const expected of pinned) {
  test(`what ${expected.nodes} quiet nodes send: change these figures only for a reason${expected.nodes >= 100 ? ' [full]' : ''}`, () => {
    assert.deepEqual(quietTraffic({ seed: 'traffic', nodes: expected.nodes }), expected);
  });
}

test('heartbeats cost the same in any cluster of five voters and two standbys, and gossip has a ceiling for each node', () => {
  const [small, large] = [pinned[1]!, pinned[2]!];
  assert.equal(small.channels.raft, large.channels.raft);
  // At most 25 beacons arrive a second, and each is passed on to six.
  assert.ok(large.channels.gossip / large.nodes <= 25 * 6);
});

test('busy nodes gossip a third of their beacons, or all of them if a node is out of reach [full]', () => {
  const stage = new Stage({ seed: 'beacons', mutants: new Set() }, { nodes: 12 });
  stage.form();
  stage.submit(modulesOf(1, { kind: 'ok', durationMs: 600_000 }));
  const { nodes, network, init } = stage.cluster;
  const { beaconMs } = init.timing;
  /** Counts the gossiped beacons of six intervals, in which every node must hear from every other. */
  const gossiped = () => {
    stage.run(30_000);
    const before = network.figures.beacons;
    for (let round = 0; round < 6; round++) {
      stage.run(beaconMs);
      for (const { runtime } of nodes) {
        const ages = [...runtime!.discovery.nodes()].map(
          ({ seenAt }) => runtime!.context.now() - seenAt,
        );
        assert.equal(ages.length, nodes.length - 1);
        assert.ok(Math.max(...ages) < 1.1 * beaconMs);
      }
    }
    return network.figures.beacons - before;
  };
  assert.equal(gossiped(), 12 * 2);
  const [a, b] = stage.others(stage.leader);
  stage.cut(a!, b!);
  assert.equal(gossiped(), 10 * 2 + 2 * 6);
});

test('a node that is slow to connect causes more gossip only after some seconds [full]', () => {
  const stage = new Stage({ seed: 'newcomer', mutants: new Set() }, { nodes: 12 });
  stage.form();
  const [newcomer, unreached] = stage.others(stage.leader);
  stage.crash(newcomer!);
  stage.submit(modulesOf(1, { kind: 'ok', durationMs: 600_000 }));
  stage.cut(newcomer!, unreached!);
  stage.run(30_000);
  const { transport } = unreached!.runtime!.context.ports;
  const publish = mock.method(transport, 'publish');
  const { discovery } = unreached!.runtime!;
  const known = () => discovery.node(newcomer!.id)!;
  const { bootId } = known().beacon;
  stage.boot(newcomer!);
  stage.until('the first beacon', () => known().beacon.bootId !== bootId);
  /** Counts the beacons that the unreached node gossips in three intervals. */
  const gossiped = () => {
    publish.mock.resetCalls();
    stage.run(3 * stage.cluster.init.timing.beaconMs);
    assert.ok(discovery.isFresh(known()));
    assert.ok(newcomer!.runtime!.discovery.node(unreached!.id) !== undefined);
    return publish.mock.callCount();
  };
  assert.deepEqual([gossiped(), gossiped()], [1, 3]);
});

test('a step in a chain of modules costs each follower one Append and its answer', () => {
  const stage = new Stage({ seed: 'chain', mutants: new Set() }, { nodes: 3 });
  stage.form();
  const steps = 100;
  const [module] = modulesOf(1, { kind: 'ok', durationMs: 0.1 });
  stage.submit(
    Array.from({ length: steps }, (_, i) => ({
      ...module!,
      name: `m${i}`,
      needs: i === 0 ? [] : [i - 1],
    })),
  );
  let sent = 0;
  const { network, kernel } = stage.cluster;
  const { onSend } = network;
  network.onSend = (from, to, channel, bytes) => {
    onSend?.(from, to, channel, bytes);
    if (channel === 'raft') sent += 1;
  };
  const startedAt = kernel.now;
  stage.until(
    'the end of the run',
    () =>
      [...stage.replica(stage.leader).state.runs.values()].some((run) => run.phase === 'succeeded'),
    10_000,
    1,
  );
  const { heartbeatMs } = stage.cluster.init.timing;
  const heartbeats = (4 * (kernel.now - startedAt)) / heartbeatMs;
  // A tenth more: an execution that takes longer than the moment for which a commit waits.
  assert.ok(
    sent <= 4.4 * steps + heartbeats,
    `${sent} messages for ${steps} steps, of which up to ${heartbeats.toFixed(0)} are heartbeats`,
  );
});
