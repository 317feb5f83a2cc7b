/** Failovers while a restarted voter catches up. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { modulesOf } from '../../../sim/workload/modules.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';
import type { SimNode } from '../../../sim/sim-node.ts';
import { STEPS_PER_SLICE } from '../../../src/core/lib/slice.ts';
import type { StorageTuning } from '../../../src/runtime/init.ts';

const TURN_MS = 1;
const REPLAY_MS = 3000;
const FAILOVER_MS_MAX = 400;

function busyScene(seed: string, storage: StorageTuning = {}): Scene {
  const scene = new Scene({ seed, mutants: new Set() }, { nodes: 3, slots: 1, storage });
  scene.form();
  scene.submit(modulesOf(200, { kind: 'ok', durationMs: 150 }));
  scene.run(500);
  return scene;
}

/** Restarts a node whose log takes REPLAY_MS to replay. */
function restartSlowly(scene: Scene, node: SimNode): void {
  scene.crash(node);
  scene.boot(node);
  scene.cluster.slowNode(node, TURN_MS);
  scene.until('the log to be read', () => node.replica !== undefined);
  scene.call(node, (replica) =>
    replica.betweenEntries(function* (_state, _index, slice) {
      const until = scene.cluster.kernel.now + REPLAY_MS;
      while (scene.cluster.kernel.now < until) if (slice.spent(STEPS_PER_SLICE)) yield undefined;
    }),
  );
}

/** Kills the leader, and returns the virtual ms until the next claim. */
function failoverMs(scene: Scene, leader: SimNode): number {
  const { kernel, checkers } = scene.cluster;
  const [since, { claims }] = [kernel.now, checkers.claims];
  scene.crash(leader);
  scene.until('the next claim', () => checkers.claims.claims > claims, 20_000, 1);
  return kernel.now - since;
}

test('a voter that is replaying its log does not delay a failover [full]', () => {
  // One of the two followers has the first turn to campaign.
  for (const position of [1, 2] as const) {
    const scene = busyScene('replay');
    const nodes = scene.three();
    restartSlowly(scene, nodes[position]);
    scene.run(600);
    assert.equal(scene.replica(nodes[position]).caughtUp, false);
    const ms = failoverMs(scene, nodes[0]);
    assert.ok(ms < FAILOVER_MS_MAX, `${ms} ms`);
  }
});

test('two voters that are replaying their logs each transfer leadership at most once [full]', () => {
  const scene = busyScene('both');
  const [leader, ...others] = scene.three();
  for (const node of others) {
    restartSlowly(scene, node);
    scene.run(400);
  }
  const { term } = scene.replica(leader).raft;
  assert.ok(failoverMs(scene, leader) < REPLAY_MS);
  assert.ok(scene.replica(scene.leader).raft.term <= term + 3);
});

test('a voter that needs a snapshot does not delay a failover [full]', () => {
  const scene = busyScene('snapshot', {
    snapshotEntries: 20,
    snapshotLogBytesMax: 500,
    tailEntriesMax: 4,
  });
  const [leader, node] = scene.three();
  const { lastIndex } = scene.replica(node).raft;
  scene.crash(node);
  const isCompacted = (other: SimNode): boolean =>
    scene.replica(other).raft.entry(lastIndex + 1) === undefined &&
    scene.replica(other).raft.snapshot.index > lastIndex;
  scene.until('the logs to be compacted', () => scene.others(node).every(isCompacted), 9000, 10);
  scene.boot(node);
  scene.until('the first heartbeat', () => node.runtime?.host.hasLiveLeader() === true);
  const ms = failoverMs(scene, leader);
  assert.ok(ms < FAILOVER_MS_MAX, `${ms} ms`);
});

test('a node requests its session again as soon as it is connected to the leader [full]', () => {
  const scene = new Scene({ seed: 'session', mutants: new Set() }, { nodes: 3 });
  scene.form();
  const [leader, node] = scene.three();
  const { transport } = leader.runtime!.context.ports;
  scene.crash(node);
  scene.cut(node, leader);
  scene.boot(node);
  // The third node names the leader, so the first request is sent without a connection.
  scene.until('a leader to be named', () => node.runtime?.leaderHint().node === leader.id);
  scene.healAll();
  scene.until('the connection', () => transport.isConnected(node.id));
  scene.until('the session', () => node.runtime!.worker.sessionId !== 0, 100);
});
