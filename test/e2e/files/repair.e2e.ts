/** Artifacts and logs made on a single node regain a second copy, and a failed download says where they are. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';
import type { TestNode } from '../support/test-node.ts';
import { PATIENCE_MS, until } from '../support/until.ts';

const PIPELINE = `
modules:
  make:
    run: seq 20000; seq 30000 > one; mkdir many; seq 1 40000 > many/a; seq 2 40000 > many/b
    outputs: { one: one, many: many }
`;

scenario('the cluster restores missing file replicas', { size: 1 }, async (cluster, step) => {
  const cli = (node: TestNode, ...args: string[]) =>
    runCli(cluster, [...args, '--data-dir', node.dataDir]);
  const metric = async (node: TestNode, name: string): Promise<number> => {
    const { body } = await node.ask('GET', '/metrics');
    return Number(new RegExp(`^${name} (.+)$`, 'm').exec(String(body))?.[1]);
  };
  const out = join(cluster.root, 'out');
  const first = cluster.node('n0');
  writeFileSync(join(cluster.root, 'make.yaml'), PIPELINE);
  const runId = (await cli(first, 'run', join(cluster.root, 'make.yaml'), '-d')).stdout.trim();
  await cluster.final(runId, first);
  const second = await cluster.launch('n1', { args: ['--blob-quota', '50KB'] });

  await step(
    'status and metrics report unreplicated files when a node has no disk space',
    async () => {
      await cluster.ready();
      await until('the report', async () => (await second.status()).replication?.outOfSpace);
      const { stdout } = await cli(second, 'status');
      assert.match(
        stdout,
        /^Tolerance: +losing a node now could lose data: 4 files .* only one copy/m,
      );
      assert.match(stdout, /^Files: +4 \(.+\) with only one copy, no other node has space$/m);
      assert.equal(await metric(second, 'skein_single_copy_files'), 4);
      assert.ok((await metric(second, 'skein_single_copy_bytes')) > 700_000);
    },
  );

  await step('failed downloads name the offline node', async () => {
    await until('n1 is a standby', async () => (await second.status()).node.phase === 'member');
    await cluster.kill(first);
    await until('the takeover', () => second.event('cell-succeeded'));
    const [download, logs, zip] = await Promise.all([
      cli(second, 'runs', 'download', runId, '--out', out),
      cli(second, 'logs', runId, 'make'),
      second.ask('GET', `/api/v1/runs/${runId}/files`, undefined, {}, PATIENCE_MS),
    ]);
    for (const text of [download.stderr, logs.stderr, JSON.stringify(zip.body)])
      assert.match(text, /stored on node n0, which is offline|offline node n0 may have a copy/);
    assert.equal(zip.status, 404);
  });

  await step(
    'files are replicated once there is disk space, and survive the loss of the first node',
    async () => {
      await cluster.kill(second);
      const returned = await cluster.launch('n0');
      const roomy = await cluster.launch('n1');
      await cluster.redundant();
      assert.equal(await metric(roomy, 'skein_single_copy_files'), 0);
      await cluster.kill(returned);
      const logs = await cli(roomy, 'logs', runId, 'make');
      assert.equal(logs.stdout.split('\n').length, 20_001, logs.stderr);
      const download = await cli(roomy, 'runs', 'download', runId, '--out', out);
      assert.equal(download.code, 0, download.stderr);
      assert.ok(readFileSync(join(out, 'make/many/many/b'), 'utf8').endsWith('\n40000\n'));
    },
  );
});
