/** Tests nodes that leave gracefully (src/core/raft/README.md), and their return. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { Cluster } from '../../../sim/cluster.ts';
import { Stage } from '../../../sim/runner/stage.ts';
import { modulesOf } from '../../../sim/workload/modules.ts';
import { busyWorkload, leaderOf, steadyCluster } from '../../../sim/scenarios/steady.ts';
import type { SimNode } from '../../../sim/sim-node.ts';

/** Less than what a node that is not let go waits. */
const LEAVE_MS = 9000;

function leave(cluster: Cluster, nodes: readonly SimNode[]): void {
  let left = nodes.length;
  for (const node of nodes) cluster.leaveNode(node, false, () => (left -= 1));
  assert.ok(
    cluster.runUntil(() => left === 0, LEAVE_MS),
    'they leave',
  );
}

function lossesIn(node: SimNode): number {
  let losses = 0;
  for (const run of node.replica?.state.runs.values() ?? [])
    for (const module of run.modules) losses += module.losses;
  return losses;
}

test('a node that leaves and returns becomes a voter again, and membership stabilises', () => {
  const cluster = steadyCluster({ seed: 'leaving', nodes: 3 });
  const leader = leaderOf(cluster);
  const node = cluster.nodes.find((other) => other !== leader);
  assert.ok(node !== undefined);
  leave(cluster, [node]);
  assert.equal(leader.replica?.config.voters.length, 1, 'one of two has the vote');
  cluster.run(5000);
  cluster.bootNode(node);
  assert.ok(cluster.runUntil(() => leader.replica?.config.voters.length === 3, 30_000));
  cluster.run(5000);
  const lastIndex = leader.replica.raft.lastIndex;
  cluster.run(60_000);
  assert.equal(leader.replica.raft.lastIndex, lastIndex, 'no further change of members');
});

test('a leaving node is not promoted again', () => {
  const cluster = steadyCluster({ seed: 'on-the-way', nodes: 3 });
  const leader = leaderOf(cluster);
  const node = cluster.nodes.find((other) => other !== leader);
  assert.ok(node?.replica !== undefined);
  const { self } = node.replica;
  const seats: boolean[] = [];
  const look = (): void => {
    const { config } = leader.replica!;
    const seated = [...config.voters, ...config.standbys].includes(self);
    if (seats.at(-1) !== seated) seats.push(seated);
  };
  // The answer that it may go does not reach it for a while.
  cluster.network.cut(leader.id, node.id);
  node.incarnation?.process.run(() => node.runtime?.leave(false, () => undefined));
  for (let step = 0; step < 300; step += 1) {
    cluster.run(10);
    look();
  }
  assert.deepEqual(seats, [true, false]);
});

for (const nodes of [1, 2, 3, 5]) {
  test(`when all ${nodes} nodes leave during a run, they exit promptly and no execution is counted as lost${nodes > 1 ? ' [full]' : ''}`, () => {
    for (let seed = 0; seed < 4; seed += 1) {
      const cluster = steadyCluster({ seed: `all-leave-${nodes}-${seed}`, nodes });
      const workload = busyWorkload(cluster);
      workload.stop();
      leave(cluster, cluster.up());
      for (const node of cluster.nodes) cluster.bootNode(node);
      assert.ok(
        cluster.runUntil(
          () =>
            cluster.leader() !== undefined &&
            cluster.up().every((node) => node.runtime?.worker.sessionId !== 0),
          30_000,
        ),
      );
      assert.equal(lossesIn(leaderOf(cluster)), 0);
    }
  });
}

/** One module that heeds SIGTERM only when its grace is over, on a node that leaves. @returns when it was executed, from then on. */
function leaveStubborn(now: boolean): { readonly endedMs: number; readonly leftMs: number } {
  const stage = new Stage({ seed: 'stubborn', mutants: new Set() }, { nodes: 3 });
  stage.form();
  const { cluster } = stage;
  stage.submit(modulesOf(1, { kind: 'late', durationMs: 600_000 }, { graceMs: 60_000 }));
  stage.until('it is executed', () => cluster.ledger.started > 0);
  const [first] = cluster.ledger.records();
  const node = cluster.nodes.find(({ id }) => id === first!.node)!;
  const from = cluster.kernel.now;
  let leftMs = 0;
  cluster.leaveNode(node, now, () => (leftMs = cluster.kernel.now - from));
  stage.until('it has left', () => leftMs > 0, 120_000, 10);
  assert.equal(first!.end, 'stopped', 'it was not killed with its node');
  assert.equal(lossesIn(leaderOf(cluster)), 0);
  return { endedMs: (first!.endedAt ?? 0) - from, leftMs };
}

test("a leaving node honours a module's grace period, but uses the default period when forced to stop", () => {
  const patient = leaveStubborn(false);
  assert.ok(patient.endedMs >= 90_000 && patient.leftMs < 95_000, JSON.stringify(patient));
  const hurried = leaveStubborn(true);
  assert.ok(hurried.endedMs >= 5_000 && hurried.leftMs < 8_000, JSON.stringify(hurried));
});

test('a node can leave without waiting for a leader', () => {
  const cluster = steadyCluster({ seed: 'leaderless', nodes: 3 });
  const [node, ...others] = cluster.nodes;
  for (const other of others) cluster.crashNode(other, 'power');
  let hasLeft = false;
  cluster.leaveNode(node!, false, () => (hasLeft = true));
  assert.ok(cluster.runUntil(() => hasLeft, 12_000));
});

test('runs finish after all hosts shut down one by one and restart in any order [full]', () => {
  for (const order of ['012', '021', '102', '120', '201', '210'])
    for (const gapMs of [0, 20_000]) {
      const stage = new Stage(
        { seed: `reboot-${order}-${gapMs}`, mutants: new Set() },
        { nodes: 3 },
      );
      stage.form();
      const { cluster } = stage;
      stage.submit(modulesOf(3, { kind: 'late', durationMs: 40_000 }));
      stage.until('a module has started', () => cluster.ledger.started > 0);
      for (const node of cluster.nodes) {
        let hasLeft = false;
        cluster.leaveNode(node, true, () => (hasLeft = true));
        stage.until('the node has left', () => hasLeft, 60_000);
      }
      for (const index of order) {
        cluster.bootNode(cluster.nodes[Number(index)]!);
        cluster.run(gapMs);
      }
      const hasSucceeded = (node: SimNode): boolean =>
        [...(node.replica?.state.runs.values() ?? [])].map(({ phase }) => phase).join() ===
        'succeeded';
      stage.until('the run has succeeded', () => cluster.nodes.every(hasSucceeded), 300_000);
    }
});
