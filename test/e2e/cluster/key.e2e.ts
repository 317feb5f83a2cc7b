/** Rotating the cluster key of real nodes, and restarting them afterwards. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { KeyJson } from '../../../src/http/views/key.ts';
import { runCli } from '../support/cli.ts';
import type { Cluster } from '../support/cluster.ts';
import { endingAt, layers } from '../support/pipelines.ts';
import { scenario } from '../support/scenario.ts';
import { until } from '../support/until.ts';

async function keyOf(cluster: Cluster, name: string): Promise<string> {
  return (await cluster.node(name).get<KeyJson>('/api/v1/key')).key;
}

/** Returns the names of the files in a data directory that contain the key in any encoding. */
function filesWith(key: string, dataDir: string): string[] {
  return readdirSync(dataDir, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !entry.parentPath.startsWith(join(dataDir, 'work')))
    .filter((entry) => {
      const bytes = readFileSync(join(entry.parentPath, entry.name));
      return bytes.includes(key) || bytes.includes(Buffer.from(key, 'base64url'));
    })
    .map(({ name }) => name);
}

scenario(
  'the cluster key can be rotated while the cluster is running',
  { size: 2, profile: 'default' },
  async (cluster, step) => {
    const first = await keyOf(cluster, 'n0');
    const withFirst = { env: { SKEIN_KEY: first } };
    await cluster.launch('n2', withFirst);
    await cluster.ready();

    await step('the key is not served over TCP', async () => {
      const response = await cluster.node('n0').fetch('/api/v1/key');
      assert.ok(!response.ok && !(await response.text()).includes(first));
    });

    await step('a run continues through a rotation', async () => {
      const gate = join(cluster.root, 'rotated');
      const work = endingAt(gate, layers(cluster.ledger, 4, 8, 0.3));
      const runId = await cluster.submit(cluster.node('n0'), work);
      await cluster.middle(runId);
      const { code, stdout, stderr } = await runCli(cluster, ['key', 'rotate']);
      assert.equal(code, 0, stderr);
      assert.match(
        stdout,
        /^Rotated the cluster key on 3 nodes.*\n.*earlier backups need the old key.*\nEach generated http.token.*\nn2 still has .* in SKEIN_KEY.*\n$/,
      );
      writeFileSync(gate, '');
      await cluster.check();
      const key = await keyOf(cluster, 'n0');
      assert.notEqual(key, first);
      for (const node of cluster.alive) {
        assert.equal(await keyOf(cluster, node.name), key);
        assert.ok(!JSON.stringify(node.lines).includes(key));
        assert.deepEqual(filesWith(key, node.dataDir), ['keyring.json']);
      }
      const keyFile = join(cluster.root, 'config', 'skein', 'cluster.key');
      assert.equal(readFileSync(keyFile, 'utf8'), `${key}\n`);
      const shown = await runCli(cluster, ['key', 'show']);
      assert.match(shown.stdout, new RegExp(`^SKEIN_KEY=${key} .* --bootstrap `));
    });

    await step('the old key admits no new node', async () => {
      const stranger = await cluster.launch('n9', withFirst);
      await until('it is refused', () => stranger.event('key-mismatch'));
      assert.equal((await cluster.node('n0').status()).nodes, 3);
      await cluster.kill(stranger);
    });

    await step('a member that restarts with the old key is still a member', async () => {
      await cluster.kill(cluster.node('n2'));
      await cluster.launch('n2', withFirst);
      await cluster.ready();
    });

    await step(
      'an offline node blocks a rotation, and needs the new key after --force',
      async () => {
        const before = await keyOf(cluster, 'n0');
        await cluster.kill(cluster.node('n2'));
        await cluster.leader();
        const refused = await runCli(cluster, ['key', 'rotate']);
        assert.match(refused.stderr, /not rotated, because n2 cannot be reached[^]*--force/);
        assert.notEqual(refused.code, 0);
        assert.equal(await keyOf(cluster, 'n1'), before);
        await until('a quorum', async () => (await cluster.node('n0').status()).quorum);
        const forced = await runCli(cluster, ['key', 'rotate', '--force']);
        assert.match(forced.stdout, /n2 did not get the new key/, forced.stderr);

        const withNew = { env: { SKEIN_KEY: await keyOf(cluster, 'n0') } };
        const dataDir = ['--data-dir', cluster.dataDir('n2')];
        assert.ok((await runCli(cluster, ['key', 'show', ...dataDir])).stdout.includes(before));
        const tokenFile = join(cluster.dataDir('n2'), 'http.token');
        const token = readFileSync(tokenFile, 'utf8');
        await cluster.launch('n2', withNew);
        await cluster.ready();
        assert.notEqual(readFileSync(tokenFile, 'utf8'), token);
        await cluster.check();
      },
    );
  },
);
