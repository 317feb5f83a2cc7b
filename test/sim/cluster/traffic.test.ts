/** Growth of cost (src/runtime/member/DESIGN.md), pinned: 300 nodes, which take long, are in `npm run bench -- sim`. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { quietTraffic } from '../../../sim/scenarios/traffic.ts';
import { Stage } from '../../../sim/runner/stage.ts';
import { modulesOf } from '../../../sim/workload/modules.ts';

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
    bytes: 949,
    leaderMessages: 35.27,
    leaderBytes: 3441,
    channels: { work: 29, raft: 30, gossip: 174.27 },
  },
  {
    nodes: 100,
    messages: 10.51,
    bytes: 1330,
    leaderMessages: 74.55,
    leaderBytes: 6981,
    channels: { raft: 30, work: 99, gossip: 922.05 },
  },
];

for (const expected of pinned) {
  test(`${expected.nodes} idle nodes send the expected amount of traffic${expected.nodes >= 100 ? ' [full]' : ''}`, () => {
    assert.deepEqual(quietTraffic({ seed: 'traffic', nodes: expected.nodes }), expected);
  });
}

test('Raft traffic does not grow in larger clusters, and gossip per node is bounded', () => {
  const [small, large] = [pinned[1]!, pinned[2]!];
  assert.equal(small.channels.raft, large.channels.raft);
  // At most 25 beacons arrive a second, and each is passed on to six.
  assert.ok(large.channels.gossip / large.nodes <= 25 * 6);
});

test('each module in a chain costs about one replication round trip per follower', () => {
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
