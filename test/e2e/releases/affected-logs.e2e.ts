/** Upgrades from 0.4.0, whose leader could apply something else than its log says. */
import assert from 'node:assert/strict';
import { DirectoryDisk } from '../../../src/io/disk/disk.ts';
import { logDirectory } from '../../../src/io/log-directory/directories.ts';
import { listStorage } from '../../../src/runtime/storage/names.ts';
import { runCli } from '../support/cli.ts';
import { WAIT_FOR_QUORUM, type Cluster } from '../support/cluster.ts';
import {
  agreeOn,
  assertPhotoDownloads,
  MARKED_ORDER,
  submitModules,
  submitOrder,
  submitPhoto,
  type Order,
} from '../support/orders.ts';
import { released } from '../support/released.ts';
import { scenario } from '../support/scenario.ts';
import { script, type TestNode } from '../support/test-node.ts';
import { until } from '../support/until.ts';
import { raised, replace, upgradeStopped } from '../support/upgrade.ts';

const { program, skip } = released('be7634bb');
const old = { program, skip, env: WAIT_FOR_QUORUM };

async function finishedOrder(cluster: Cluster, node: TestNode): Promise<Order> {
  const order = await submitOrder(cluster, node);
  await cluster.final(order.runId, node);
  return order;
}

/** Returns an order whose value is recorded, and whose invoice awaits an approval. */
async function waitingOrder(cluster: Cluster, node: TestNode): Promise<Order> {
  const order = await submitOrder(cluster, node, { wait: { message: 'Send it?' } });
  await cluster.run(order.runId, 'has its value', (run) => run.modules.succeeded === 1, node);
  return order;
}

async function approve(cluster: Cluster, { runId }: Order): Promise<void> {
  const { code, stderr } = await runCli(cluster, ['runs', 'approve', runId, 'gate']);
  assert.equal(code, 0, stderr);
  await cluster.final(runId, await cluster.leader());
}

async function assertInvoiced(cluster: Cluster, order: Order, times = 1): Promise<void> {
  await agreeOn(cluster, order.runId, 'succeeded');
  assert.equal(order.invoices().length, times);
}

/** Writes enough entries and bytes to make every node replace its log with a snapshot. */
async function fillLog(cluster: Cluster, leader: TestNode): Promise<void> {
  for (let round = 0; round < 50; round++)
    await Promise.all(
      Array.from({ length: 20 }, () => leader.ask('POST', '/api/v1/queue:resume', {})),
    );
  const run = String.raw`printf 'text=%01000000d\n' 0 > "$SKEIN_OUTPUT"`;
  const modules = Array.from({ length: 35 }, (_, at) => [`fill${at}`, { run }]);
  await cluster.final(await submitModules(leader, Object.fromEntries(modules)), leader);
  for (const { name, dataDir } of cluster.alive)
    await until(
      `${name} has a snapshot`,
      () => listStorage(new DirectoryDisk(logDirectory(dataDir))).snapshots.length > 0,
    );
}

scenario(
  'a node that 0.4.0 cannot start opens with its runs, and repeats no effect',
  { ...old, size: 1 },
  async (cluster) => {
    let node = cluster.node('n0');
    const repeated = await finishedOrder(cluster, node);
    const decidedAfterRestart = await waitingOrder(cluster, node);
    node = await replace(cluster, node, program);
    await assertInvoiced(cluster, repeated, 2);
    await approve(cluster, decidedAfterRestart);
    const album = await submitPhoto(node, 'album');
    const photo = await submitPhoto(node, 'album/a.jpg');
    await agreeOn(cluster, album, 'succeeded');
    await agreeOn(cluster, photo, 'failed');
    const neverReplayed = await finishedOrder(cluster, node);
    const decidedAfterUpgrade = await waitingOrder(cluster, node);
    await cluster.kill(node);
    const crashed = await cluster.launch('n0');
    await until('0.4.0 fails to start', () => !crashed.alive);

    const checked = await runCli(cluster, ['log', 'check', node.dataDir]);
    assert.match(checked.stdout, /intact\n.*6 readable, 1 of them active/);
    assert.doesNotMatch(checked.stdout, /Lost/);
    node = await cluster.launch('n0', { program: script });
    await raised(cluster);
    await approve(cluster, decidedAfterUpgrade);
    await replace(cluster, node, script);

    await assertInvoiced(cluster, repeated, 2);
    for (const order of [decidedAfterRestart, neverReplayed, decidedAfterUpgrade])
      await assertInvoiced(cluster, order);
    await agreeOn(cluster, photo, 'failed');
    await assertPhotoDownloads(cluster, album);
  },
);

scenario(
  'an upgrade brings the leader and its followers into agreement',
  { ...old, size: 3, profile: 'default' },
  async (cluster) => {
    const oldLeader = await cluster.leader();
    const before = await finishedOrder(cluster, oldLeader);
    const acrossLevels = await waitingOrder(cluster, oldLeader);
    await upgradeStopped(cluster);
    await approve(cluster, acrossLevels);
    const after = await finishedOrder(cluster, await cluster.leader());
    for (const order of [before, acrossLevels, after]) await assertInvoiced(cluster, order);
    assert.deepEqual([acrossLevels.invoices(), after.invoices()], [['A-17'], [MARKED_ORDER]]);
  },
);

scenario(
  'an upgrade from snapshots that differ repeats no effect',
  { ...old, size: 3, profile: 'default' },
  async (cluster) => {
    const oldLeader = await cluster.leader();
    const beforeSnapshot = await finishedOrder(cluster, oldLeader);
    const acrossSnapshot = await waitingOrder(cluster, oldLeader);
    const acrossUpgrade = await waitingOrder(cluster, oldLeader);
    await fillLog(cluster, oldLeader);
    await approve(cluster, acrossSnapshot);
    const followers = cluster.others(oldLeader);
    await cluster.kill(...cluster.alive);
    for (const { name } of followers) await cluster.launch(name, { program: script });

    // The followers' snapshots show no trace of the first invoice.
    await until('its run is paused', () =>
      cluster.alive.some((node) => node.event('effects-missed') !== undefined),
    );
    await cluster.launch(oldLeader.name, { program: script });
    await cluster.ready();
    await approve(cluster, acrossUpgrade);
    for (const order of [acrossSnapshot, acrossUpgrade]) await assertInvoiced(cluster, order);
    assert.equal(beforeSnapshot.invoices().length, 1);
  },
);
