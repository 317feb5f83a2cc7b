/** Upgrades one node of an old cluster at a time. The nodes that are left behind cannot connect. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { imageReader } from '../../../sim/ports/disk.ts';
import type { SimNode } from '../../../sim/sim-node.ts';
import { nodeOfMember } from '../../../src/core/lib/ids.ts';
import type { SkeinError } from '../../../src/errors.ts';
import { createBackup, type BackupSource } from '../../../src/io/backup/create.ts';
import { clusterStatus } from '../../../src/runtime/client/views/cluster-status.ts';
import { newestConfig } from '../../../src/runtime/storage/inspect.ts';
import { recoverLog } from '../../../src/runtime/storage/recover.ts';
import { recordedCluster, Upgrade } from '../../upgrade/recorded-disks.ts';

const logOf = ({ disk }: SimNode) => recoverLog(imageReader(disk.syncedImage()));
const conditionOf = ({ runtime }: SimNode) =>
  runtime!.context.troubles.list().find(({ code }) => code === 'upgrade-waits')?.text;

/** Starts a node that the others refuse. It runs today's code, so it must leave its log alone. */
function bootOld(upgrade: Upgrade, node: SimNode): void {
  Object.assign(node, { wireVersion: 0, votes: false });
  upgrade.boot(node);
}

function install(upgrade: Upgrade, node: SimNode): void {
  upgrade.crash(node);
  Object.assign(node, { wireVersion: 1, votes: true });
  upgrade.boot(node);
}

/** Asserts that the nodes wait for `old` and change nothing, and then upgrades that node too. */
function demandWait(
  upgrade: Upgrade,
  nodes: readonly SimNode[],
  old: SimNode,
  oldAfterMs = 0,
): void {
  const stored = () =>
    nodes.map(logOf).map(({ hard, snapshot, entries }) => [hard, snapshot?.meta, entries.length]);
  const before = stored();
  upgrade.bootAll(nodes);
  upgrade.run(oldAfterMs);
  bootOld(upgrade, old);
  upgrade.run(30_000);
  const refusals: Array<string | undefined> = [];
  for (const node of nodes)
    upgrade.call(node, () => node.runtime!.recoverCluster((error) => refusals.push(error?.code)));
  upgrade.writeTo(...nodes);
  upgrade.run(300_000);
  assert.deepEqual(stored(), before);
  assert.deepEqual(
    refusals,
    nodes.map(() => 'REQUEST_INVALID'),
  );
  for (const node of nodes) assert.match(conditionOf(node)!, new RegExp(`too old on ${old.name}:`));
  install(upgrade, old);
  upgrade.demandUpgraded();
  assert.ok(upgrade.notes.every(({ event }) => event !== 'cell-succeeded'));
  assert.deepEqual(
    nodes.map(conditionOf),
    nodes.map(() => undefined),
  );
}

function voterAndStandby({ cluster: { nodes } }: Upgrade): readonly [SimNode, SimNode] {
  const voter = nodeOfMember(newestConfig(logOf(nodes[0]!))!.voters[0]!);
  return nodes[0]!.id === voter ? [nodes[0]!, nodes[1]!] : [nodes[1]!, nodes[0]!];
}

test('two upgraded voters elect no leader beside a refused third', () => {
  new Upgrade(recordedCluster('three', 9)).play((upgrade) => {
    const [old, ...upgraded] = upgrade.cluster.nodes;
    demandWait(upgrade, upgraded, old!);
  });
});

test('a log without a snapshot is recognised as old', () => {
  new Upgrade(recordedCluster('without a snapshot', 9)).play((upgrade) => {
    const [old, ...upgraded] = upgrade.cluster.nodes;
    demandWait(upgrade, upgraded, old!);
  });
});

test('the only voter gives its standby time to connect, and does not lead if it is refused', () => {
  new Upgrade(recordedCluster('two', 9)).play((upgrade) => {
    const [voter, standby] = voterAndStandby(upgrade);
    demandWait(upgrade, [voter], standby, 5000);
  });
});

test('the time that a node takes to read its log does not shorten that wait', () => {
  new Upgrade(recordedCluster('two', 9)).play((upgrade) => {
    const [voter, standby] = voterAndStandby(upgrade);
    upgrade.boot(voter);
    const { context } = voter.runtime!;
    Object.assign(context, { startedAt: context.startedAt - 60_000 });
    upgrade.run(5000);
    assert.equal(voter.replica!.hasChangedOver, false);
    upgrade.boot(standby);
    upgrade.demandUpgraded();
  });
});

test('a standby does not take over beside a refused voter', () => {
  new Upgrade(recordedCluster('two', 9), '1', { takeover: 'always' }).play((upgrade) => {
    const [voter, standby] = voterAndStandby(upgrade);
    demandWait(upgrade, [standby], voter);
  });
});

test('a waiting node names the old one in its status, and when it fails a request or a backup', () => {
  new Upgrade(recordedCluster('two', 9)).play((upgrade) => {
    const [voter, standby] = voterAndStandby(upgrade);
    upgrade.boot(standby);
    bootOld(upgrade, voter);
    upgrade.run(30_000);
    const runtime = standby.runtime!;
    const cause = new RegExp(`too old on ${voter.name}`);

    const { health, advice } = clusterStatus(runtime);
    assert.match(health.summary, cause);
    assert.doesNotMatch([advice, ...health.details].join(), /cluster recover|accepts new runs/);

    const errors: Array<SkeinError | undefined> = [];
    upgrade.call(standby, () => runtime.read('runs', {}, true, (error) => errors.push(error)));
    upgrade.run(60_000);
    assert.equal(errors[0]?.code, 'NO_QUORUM');
    assert.match(errors[0].message, cause);

    const { signal } = new AbortController();
    assert.throws(() => createBackup({ runtime } as BackupSource, signal), cause);
  });
});

test('the upgrade continues without a refused voter that has been switched off', () => {
  new Upgrade(recordedCluster('three', 9)).play((upgrade) => {
    const [old, ...upgraded] = upgrade.cluster.nodes;
    bootOld(upgrade, old!);
    upgrade.bootAll(upgraded);
    upgrade.run(60_000);
    upgrade.crash(old!);
    upgrade.run(60_000);
    upgrade.demandUpgraded(upgraded);
  });
});

test('a refused worker holds up nothing', () => {
  const { disks, ...recorded } = recordedCluster('three', 9);
  new Upgrade({ ...recorded, disks: [...disks, {}] }).play((upgrade) => {
    const members = upgrade.cluster.nodes.slice(0, 3);
    bootOld(upgrade, upgrade.cluster.nodes[3]!);
    upgrade.bootAll(members);
    upgrade.demandLeader(members);
    upgrade.demandUpgraded(members);
  });
});

test('a refused laptop holds up nothing, although it is a standby', () => {
  new Upgrade(recordedCluster('with a laptop', 9)).play((upgrade) => {
    const [voter, laptop] = voterAndStandby(upgrade);
    assert.equal(newestConfig(logOf(voter))!.standbys.length, 1);
    bootOld(upgrade, laptop);
    upgrade.boot(voter);
    upgrade.demandLeader([voter]);
    upgrade.demandUpgraded([voter]);
  });
});

test('a refused voter does not hold up a log that is current', () => {
  new Upgrade(recordedCluster('without a snapshot', 10)).play((upgrade) => {
    const [old, ...upgraded] = upgrade.cluster.nodes;
    bootOld(upgrade, old!);
    upgrade.bootAll(upgraded);
    upgrade.demandLeader(upgraded);
  });
});
