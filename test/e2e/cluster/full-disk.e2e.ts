/**
 * Tests a cluster in which one of three disks fills up. No node exits, and modules move to nodes
 * with space.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { Cluster } from '../support/cluster.ts';
import { layers, working } from '../support/pipelines.ts';
import { scenario } from '../support/scenario.ts';
import type { TestNode } from '../support/test-node.ts';
import { until } from '../support/until.ts';

const DISK_BYTES = 48 * 1024 * 1024;

/** A file system of its own in memory; undefined where this user may not mount one. */
function smallDisk(): string | undefined {
  const folder = mkdtempSync(join(tmpdir(), 'skein-small-disk-'));
  const options = `size=${DISK_BYTES},mode=0700`;
  const { status } = spawnSync('mount', ['-t', 'tmpfs', '-o', options, 'skein-test', folder]);
  if (status === 0) return folder;
  rmSync(folder, { recursive: true });
  return undefined;
}

/** Leaves not a byte. */
function fill(file: string): void {
  for (let size = DISK_BYTES; size >= 1; size = Math.floor(size / 2)) {
    try {
      for (;;) writeFileSync(file, Buffer.alloc(size), { flag: 'a' });
    } catch (error) {
      assert.equal((error as NodeJS.ErrnoException).code, 'ENOSPC');
    }
  }
}

async function works(cluster: Cluster, contact: TestNode): Promise<void> {
  const run = await cluster.final(
    await cluster.submit(contact, layers(cluster.ledger, 4, 4, 0.1)),
    contact,
  );
  assert.equal(run.phase, 'succeeded', JSON.stringify(run.moduleList));
}

async function isTroubled(node: TestNode): Promise<boolean> {
  const { troubles = [] } = await node.get<{ troubles?: { code: string; name: string }[] }>(
    '/api/v1/status',
  );
  return troubles.some(({ code, name }) => code === 'disk-full' && name === node.name);
}

scenario(
  'a node tolerates a full disk and recovers when space is freed',
  { profile: 'default' },
  async (cluster, step, t) => {
    const disk = smallDisk();
    if (disk === undefined) return t.skip('mounting a small disk needs root');
    t.after(() => {
      spawnSync('umount', ['--lazy', disk]);
      rmSync(disk, { recursive: true });
    });
    mkdirSync(dirname(cluster.dataDir('n2')), { recursive: true });
    symlinkSync(disk, cluster.dataDir('n2'));
    await cluster.start(3);
    const [contact, small] = [cluster.node('n0'), cluster.node('n2')];
    const ballast = join(disk, 'ballast');

    await step('modules that need more disk space run on another node in one attempt', async () => {
      const modules = Object.fromEntries(
        Array.from({ length: 6 }, (_, i) => [
          `m${i}`,
          { run: `head -c ${DISK_BYTES} /dev/zero > file; ${working(0.1)}` },
        ]),
      );
      const runId = await cluster.submit(contact, { ledger: cluster.ledger, modules });
      const { phase, moduleList } = await cluster.final(runId, contact);
      assert.equal(phase, 'succeeded', JSON.stringify(moduleList));
      assert.ok(moduleList.every(({ attempt }) => attempt === 1));
    });

    await step(
      'a node with a full disk stays up, and the cluster reports its condition',
      async () => {
        await until('it has room again', async () => !(await isTroubled(small)));
        fill(ballast);
        await until('it says so', () => isTroubled(small));
        await works(cluster, contact);
        await works(cluster, small);
      },
    );

    await step('the node can start on a full disk', async () => {
      await cluster.kill(small);
      await cluster.launch('n2');
      await cluster.ready();
      await works(cluster, cluster.node('n2'));
    });

    await step('the node recovers when disk space is freed', async () => {
      rmSync(ballast);
      const again = cluster.node('n2');
      await until('nothing troubles it', async () => !(await isTroubled(again)));
      await works(cluster, again);
      await cluster.check();
    });
  },
);
