/** Founding and joining at the worst moment (src/runtime/cluster/DESIGN.md). */
import assert from 'node:assert/strict';
import test from 'node:test';
import { timingProfiles } from '../../../src/options/timing.ts';
import { Cluster } from '../../../sim/cluster.ts';
import { isFormed } from '../../../sim/runner/formation.ts';
import { WIRED } from '../../../sim/ports/network-options.ts';
import type { SimNode } from '../../../sim/sim-node.ts';

test('a node that discovers a cell while creating its own never belongs to both', () => {
  const lines: string[] = [];
  const cluster = new Cluster({
    seed: 'founding',
    nodes: 2,
    network: WIRED,
    timing: timingProfiles.default,
    diskMeanMs: 300,
    slots: 1,
    takeover: 'never',
    print: (line) => lines.push(line),
  });
  const [first, second] = cluster.nodes;
  assert.ok(first !== undefined && second !== undefined);
  cluster.bootNode(first);
  assert.ok(cluster.runUntil(() => cluster.leader() === first, 60_000));
  cluster.network.cut(first.id, second.id);
  cluster.network.cut(second.id, first.id);
  cluster.bootNode(second);
  assert.ok(
    cluster.runUntil(() => second.disk.list().some((name) => name.startsWith('log-')), 60_000, 1),
    'it founds',
  );
  assert.equal(second.runtime?.cell, '');
  cluster.network.healAll();
  assert.ok(
    cluster.runUntil(
      () =>
        second.runtime?.cell === first.runtime?.cell &&
        second.runtime?.worker.sessionId !== 0 &&
        second.runtime?.host.isMember === true,
      60_000,
    ),
  );
  const changes = lines
    .filter((line) => line.includes('n2'))
    .flatMap((line) => /cell-(?:founded|joining|closing|abandoned)/.exec(line) ?? []);
  assert.deepEqual(changes, ['cell-founded', 'cell-closing', 'cell-joining']);
});

test('a cell that has closed for a merge does not advertise a leader', () => {
  const cluster = new Cluster({
    seed: 'closed',
    nodes: 2,
    network: WIRED,
    timing: timingProfiles.default,
    diskMeanMs: 0.2,
    slots: 1,
    takeover: 'never',
  });
  const [first, second] = cluster.nodes;
  assert.ok(first !== undefined && second !== undefined);
  cluster.bootNode(first);
  assert.ok(cluster.runUntil(() => cluster.leader() === first, 60_000));
  cluster.network.cut(first.id, second.id);
  cluster.network.cut(second.id, first.id);
  cluster.bootNode(second);
  assert.ok(cluster.runUntil(() => second.replica?.raft.role === 'leader', 60_000));
  const junior = second.runtime?.cell;
  cluster.network.healAll();
  assert.ok(cluster.runUntil(() => second.replica?.state.closedFor !== '', 60_000, 1));
  cluster.run(100);
  assert.equal(second.runtime?.cell, junior, 'it stays a moment');
  assert.equal(first.runtime?.beacons.node(second.id)?.beacon.cell?.leader, '');
  assert.ok(cluster.runUntil(() => second.runtime?.cell === first.runtime?.cell, 60_000));
});

test('twelve nodes that start together form one cell', () => {
  for (const seed of ['twelve', 'dozen']) {
    const cluster = new Cluster({
      seed,
      nodes: 12,
      network: WIRED,
      timing: timingProfiles.default,
      diskMeanMs: 0.2,
      slots: 1,
      takeover: 'never',
    });
    for (const node of cluster.nodes)
      cluster.kernel.after(cluster.random.between(0, 2000), undefined, () =>
        cluster.bootNode(node),
      );
    const one = (): boolean =>
      cluster.nodes.every(
        (node) =>
          node.runtime?.cell === cluster.nodes[0]?.runtime?.cell &&
          (node.runtime?.worker.sessionId ?? 0) !== 0,
      );
    assert.ok(
      cluster.runUntil(one, 30_000, 100),
      cluster.nodes.map((node) => `${node.name} ${node.runtime?.cell.slice(0, 8)}`).join(', '),
    );
  }
});

test('a new node waits for an election, and creates its own cell only if the existing one is stalled', () => {
  const { stalledMs, seekMs, seekStepMs } = timingProfiles.default;
  const lines: string[] = [];
  const cluster = new Cluster({
    seed: 'newcomer',
    nodes: 4,
    network: WIRED,
    timing: timingProfiles.default,
    diskMeanMs: 0.2,
    slots: 1,
    takeover: 'never',
    print: (line) => lines.push(line),
  });
  const [first, second, third, newcomer] = cluster.nodes as [SimNode, SimNode, SimNode, SimNode];
  for (const node of [first, second, third]) cluster.bootNode(node);
  assert.ok(
    cluster.runUntil(() => cluster.leader()?.replica?.raft.config.voters.length === 3, 60_000),
  );
  cluster.run(5000);
  // Two of three are gone: the last one cannot lead, and says so.
  const last = cluster.leader() === first ? second : first;
  for (const node of [first, second, third]) if (node !== last) cluster.crashNode(node, 'power');
  cluster.run(2000);
  cluster.bootNode(newcomer);
  cluster.run(stalledMs - 1000);
  assert.equal(newcomer.runtime?.cell, '', 'it waits');
  assert.ok(
    cluster.runUntil(
      () => newcomer.replica?.raft.role === 'leader',
      1000 + seekMs + seekStepMs + 2000,
    ),
    'work goes on in a new cell',
  );
  assert.equal(lines.filter((line) => line.includes('cell-founded')).length, 2);
});

test('a node without a log that restarts first waits for the rest of its cell', () => {
  const { stalledMs, seekMs, seekStepMs } = timingProfiles.default;
  const cluster = new Cluster({
    seed: 'known cell',
    nodes: 8,
    network: WIRED,
    timing: timingProfiles.default,
    diskMeanMs: 0.2,
    slots: 1,
    takeover: 'never',
  });
  for (const node of cluster.nodes) cluster.bootNode(node);
  assert.ok(cluster.runUntil(() => isFormed(cluster, cluster.nodes), 60_000));
  cluster.run(10_000);
  const cell = cluster.leader()?.runtime?.cell;
  const worker = cluster.nodes.find(({ replica }) => replica === undefined)!;
  const blackout = (): void => {
    for (const node of cluster.nodes) cluster.crashNode(node, 'power');
    cluster.run(1000);
    cluster.bootNode(worker);
  };

  blackout();
  cluster.run(stalledMs - 1000);
  assert.equal(worker.runtime?.cell, '', 'it waits');
  for (const node of cluster.nodes) if (node !== worker) cluster.bootNode(node);
  assert.ok(cluster.runUntil(() => worker.runtime?.cell === cell, 10_000));

  blackout();
  const withinMs = stalledMs + seekMs + seekStepMs;
  assert.ok(
    cluster.runUntil(() => worker.replica?.raft.role === 'leader', withinMs),
    'when nobody comes it begins anew',
  );
  assert.notEqual(worker.runtime?.cell, cell);
});

test('a node does not create a cluster while incompatible nodes are present', () => {
  const lines: string[] = [];
  const cluster = new Cluster({
    seed: 'foreign',
    nodes: 2,
    network: WIRED,
    timing: timingProfiles.default,
    diskMeanMs: 0.2,
    slots: 1,
    takeover: 'never',
    print: (line) => lines.push(line),
  });
  const [first, second] = cluster.nodes;
  assert.ok(first !== undefined && second !== undefined);
  cluster.bootNode(first);
  assert.ok(cluster.runUntil(() => cluster.leader() === first, 60_000));
  second.wireVersion += 1;
  cluster.bootNode(second);
  cluster.run(10 * 60_000);
  assert.equal(second.runtime?.cell, '');
  assert.equal(lines.filter((line) => /n2 .*version-mismatch/.test(line)).length, 1, 'one line');
  cluster.crashNode(second, 'process');
  second.wireVersion = first.wireVersion;
  cluster.bootNode(second);
  assert.ok(cluster.runUntil(() => second.runtime?.cell === first.runtime?.cell, 60_000, 100));
});

test('a node stops waiting for incompatible nodes once they are gone', () => {
  const cluster = new Cluster({
    seed: 'foreign, gone',
    nodes: 2,
    network: WIRED,
    timing: timingProfiles.default,
    diskMeanMs: 0.2,
    slots: 1,
    takeover: 'never',
  });
  const [first, second] = cluster.nodes;
  assert.ok(first !== undefined && second !== undefined);
  cluster.bootNode(first);
  assert.ok(cluster.runUntil(() => cluster.leader() === first, 60_000));
  second.wireVersion += 1;
  cluster.bootNode(second);
  cluster.run(60_000);
  assert.equal(second.runtime?.cell, '');
  // The other one is gone for good: there is nothing to wait for.
  cluster.crashNode(first, 'power');
  assert.ok(cluster.runUntil(() => cluster.leader() === second, 10 * 60_000, 1000));
});

test('a search that is shorter than a tick ends on time', () => {
  const cluster = new Cluster({
    seed: 'short-search',
    nodes: 1,
    network: WIRED,
    timing: { ...timingProfiles.default, seekMs: 1, seekStepMs: 1 },
    diskMeanMs: 1,
    slots: 1,
    takeover: 'never',
  });
  cluster.bootNode(cluster.nodes[0]!);
  cluster.run(100);
  assert.equal(cluster.leader(), cluster.nodes[0]);
});

test("starting peer discovery early shortens a node's search for an existing cell", () => {
  const { seekMs } = timingProfiles.default;
  for (const [headStartMs, expectedMs] of [
    [0, seekMs],
    [620, seekMs - 620],
    [60_000, seekMs / 3],
  ] as const) {
    const cluster = new Cluster({
      seed: 'head-start',
      nodes: 2,
      network: WIRED,
      timing: timingProfiles.default,
      diskMeanMs: 1,
      slots: 1,
      takeover: 'never',
    });
    const [first, second] = cluster.nodes as readonly [SimNode, SimNode];
    cluster.network.cut(first.id, second.id);
    cluster.network.cut(second.id, first.id);
    for (const node of cluster.nodes) {
      cluster.bootNode(node);
      Object.assign(node.runtime!.context.ports.transport, { headStartMs: () => headStartMs });
    }
    const founders = (): number => cluster.nodes.filter((node) => node.runtime?.cell !== '').length;
    cluster.run(expectedMs - 20);
    assert.equal(founders(), 0);
    cluster.run(headStartMs === 0 ? 400 : 100);
    assert.equal(founders(), 2);
    cluster.network.healAll();
    assert.ok(cluster.runUntil(() => isFormed(cluster, cluster.nodes), 60_000));
  }
});
