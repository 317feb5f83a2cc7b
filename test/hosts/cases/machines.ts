/** What happens to the machines themselves: restarts under load, full disks, disks that are wiped or copied. */
import assert from 'node:assert/strict';
import { cpSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { withClients } from '../../e2e/support/clients.ts';
import { layers } from '../../e2e/support/pipelines.ts';
import type { TestNode } from '../../e2e/support/test-node.ts';
import { until } from '../../e2e/support/until.ts';
import type { HostCase, World } from '../support/world.ts';

async function ended(node: TestNode): Promise<number | null> {
  const { code } = await until(`${node.name} ends`, () => node.ended);
  return code;
}

/** A run from one node to its end. */
async function works({ cluster }: World, contact: TestNode): Promise<void> {
  const run = await cluster.final(
    await cluster.submit(contact, layers(cluster.ledger, 4, 4, 0.1)),
    contact,
  );
  assert.equal(run.phase, 'succeeded', JSON.stringify(run.moduleList));
}

const rollingRestart: HostCase = {
  name: 'rolling-restart',
  what: 'a rolling restart of five nodes during a run loses no client request',
  long: true,
  async body(world) {
    const { cluster } = world;
    const { cellId } = await cluster.node('n0').status();
    await withClients(cluster, async () => {
      const runId = await cluster.submit(cluster.node('n4'), layers(cluster.ledger, 6, 20, 0.3));
      for (const { name } of cluster.alive) {
        const node = cluster.node(name);
        node.kill('SIGTERM');
        assert.equal(await ended(node), 0, `${name} goes in good order`);
        await cluster.launch(name);
        await cluster.ready();
      }
      const run = await cluster.final(runId);
      assert.equal(
        run.moduleList.reduce((sum, module) => sum + module.losses, 0),
        0,
        'handed back is not lost',
      );
    });
    assert.equal((await cluster.ready()).cellId, cellId, 'the same cell');
    await cluster.check();
  },
};

const DISK_BYTES = 24 * 1024 * 1024;

/** Leaves not a byte. */
function fill(folder: string): string {
  const file = join(folder, 'ballast');
  for (let size = DISK_BYTES; size >= 1; size = Math.floor(size / 2)) {
    try {
      for (;;) writeFileSync(file, Buffer.alloc(size), { flag: 'a' });
    } catch (error) {
      assert.equal((error as NodeJS.ErrnoException).code, 'ENOSPC');
    }
  }
  return file;
}

const diskFull: HostCase = {
  name: 'disk-full',
  long: true,
  what: 'a node with a full disk stays up, can restart, and recovers when space is freed',
  size: 0,
  hosts: 3,
  async body(world) {
    const { cluster, lan } = world;
    const folder = lan.smallDisk(DISK_BYTES);
    mkdirSync(dirname(cluster.dataDir('n2')), { recursive: true });
    symlinkSync(folder, cluster.dataDir('n2'));
    await cluster.start(3);
    const victim = cluster.node('n2');
    const ballast = fill(folder);
    const contact = cluster.node('n0');
    await works(world, contact);
    await works(world, victim);
    victim.kill('SIGKILL');
    await ended(victim);
    const again = await cluster.launch('n2');
    await works(world, contact);
    assert.equal(again.ended, undefined, 'it runs on a full disk');
    rmSync(ballast);
    await cluster.ready();
    await works(world, cluster.node('n2'));
    await cluster.check();
  },
};

const wiped: HostCase = {
  name: 'wiped',
  long: true,
  what: 'voters that lose their log or their whole data directory rejoin as new members without data loss',
  async body(world) {
    const { cluster } = world;
    await works(world, cluster.node('n0'));
    const { others } = await world.court();
    for (const [victim, what] of [
      [others[0]!, 'log'],
      [others[1]!, ''],
    ] as const) {
      const { nodeId } = (await victim.status()).node;
      await cluster.kill(victim);
      rmSync(join(victim.dataDir, what), { recursive: true });
      const again = await cluster.launch(victim.name);
      await until(
        'it belongs to the cell',
        async () => (await again.status()).node.phase === 'member',
      );
      await cluster.ready();
      const now = (await again.status()).node.nodeId;
      assert.equal(now === nodeId, what === 'log', 'the key makes the node');
      await works(world, again);
    }
    await cluster.check();
  },
};

/** What a person copies, or a virtual machine that is cloned. */
function copy(from: string, to: string, names: readonly string[]): void {
  for (const name of names) cpSync(join(from, name), join(to, name), { recursive: true });
}

const copiedLog: HostCase = {
  name: 'copied-log',
  long: true,
  what: 'a data directory copied without its key is rejected, and its node joins as a new member',
  hosts: 4,
  size: 3,
  async body(world) {
    const { cluster } = world;
    await works(world, cluster.node('n0'));
    copy(cluster.dataDir('n1'), cluster.dataDir('n3'), ['log']);
    const copied = await cluster.launch('n3');
    const told = await until('it says so', () => copied.event('log-damaged'));
    assert.equal(told.level, 'error');
    assert.match(String(told.msg), /copy of the (?:disk|log) of node/);
    await until(
      'it joins as a new member',
      async () =>
        copied.event('storage-renewed') !== undefined &&
        (await copied.status()).node.phase === 'member',
    );
    await works(world, copied);
    await cluster.ready(cluster.alive, 3);
    await cluster.check();
  },
};

const copiedKey: HostCase = {
  name: 'copied-key',
  what: "a clone of a running voter's data directory stops without harming the cluster",
  hosts: 4,
  size: 3,
  long: true,
  async body(world) {
    const { cluster } = world;
    await works(world, cluster.node('n0'));
    const { leader, others } = await world.court();
    const [original, other] = others;
    await cluster.kill(original!);
    copy(original!.dataDir, cluster.dataDir('n3'), ['log', 'node.key']);
    await cluster.launch(original!.name);
    await cluster.ready();
    const twin = await cluster.launch('n3');
    for (let round = 0; round < 4; round += 1)
      await works(world, round % 2 === 0 ? leader : other!);
    await until('the copy stops', () => twin.ended);
    assert.match(twin.errors, /NODE_CLONED/);
    assert.ok(twin.errors.includes(world.home(original!).address), twin.errors);
    assert.ok(cluster.node(original!.name).alive);
    await cluster.kill(twin);
    await cluster.ready();
    await works(world, original!);
    await cluster.check();
  },
};

export const machineCases: readonly HostCase[] = [
  rollingRestart,
  diskFull,
  wiped,
  copiedLog,
  copiedKey,
];
