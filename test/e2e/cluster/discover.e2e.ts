/** Tests real nodes that have only `--discover` and the key to find each other. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { shellQuote } from '../../../src/core/text/shell-quote.ts';
import { createNode, type DiscoverRequest } from '../../../src/index.ts';
import { markRehearsal } from '../../../src/io/backup/rehearsal.ts';
import { runCli } from '../support/cli.ts';
import type { Cluster } from '../support/cluster.ts';
import { layers } from '../support/pipelines.ts';
import { scenario } from '../support/scenario.ts';
import type { TestNode } from '../support/test-node.ts';
import { until } from '../support/until.ts';

const KEY = randomBytes(32).toString('base64url');
const SCRIPT = shellQuote(join(import.meta.dirname, '../../../examples/discover/directory.sh'));

function launch(cluster: Cluster, name: string, command: string, key = KEY): Promise<TestNode> {
  return cluster.launch(name, {
    bootstrap: [],
    args: ['--p2p-host', '127.0.0.1', '--discover', command],
    env: { SKEIN_KEY: key, COPY_OF_KEY: key, REGISTRY_USER: 'ann' },
  });
}

function savedPeers({ dataDir }: TestNode): string {
  const file = join(dataDir, 'peers.json');
  return existsSync(file) ? readFileSync(file, 'utf8') : '';
}

scenario('three nodes form a cluster that outlives its registry', {}, async (cluster) => {
  const registry = cluster.newDirectory();
  const command = `${SCRIPT} ${shellQuote(registry)}`;
  const names = ['n0', 'n1', 'n2'];
  for (const name of names) await launch(cluster, name, command);
  const { voters } = await cluster.ready();
  rmSync(registry, { recursive: true });
  for (const node of cluster.alive)
    await until(
      `${node.name} has saved its peers`,
      () => voters.filter(({ nodeId }) => savedPeers(node).includes(nodeId)).length === 2,
    );

  await cluster.kill(...cluster.alive);
  for (const name of names) await launch(cluster, name, command);
  await cluster.ready();
  await until('the status shows the failure', async () =>
    JSON.stringify(await cluster.node('n0').status()).includes('discover-failed'),
  );
  const doctor = await runCli(cluster, ['doctor', '--data-dir', cluster.dataDir('n0')]);
  assert.match(doctor.stdout, /--discover failed/, doctor.stderr);
  const run = await cluster.submit(cluster.node('n1'), layers(cluster.ledger, 2, 1, 0));
  assert.equal((await cluster.final(run)).phase, 'succeeded');
});

scenario('nodes join through a registry', {}, async (cluster, step) => {
  const dump = join(cluster.root, 'environment');
  const first = await launch(cluster, 'n0', `env > ${shellQuote(dump)}`);
  const address = `127.0.0.1:${await cluster.port('n0')}`;
  const { cellId } = await cluster.ready();

  await step('the command gets the addresses, but not the key', async () => {
    const text = await until('the environment', () => readFileSync(dump, 'utf8') || undefined);
    assert.match(text, /^SKEIN_DISCOVER_ADDRESSES=\/ip4\/127\.0\.0\.1\/tcp\/\d+\/p2p\/\w+$/m);
    assert.match(text, /^REGISTRY_USER=ann$/m);
    assert.ok(!text.includes(KEY));
  });

  await step('a node founds no cell while its first call runs', async () => {
    const own = `localhost:${await cluster.port('n1')}`;
    const node = await launch(cluster, 'n1', `sleep 3; echo ${own} ${address}`);
    await cluster.ready();
    assert.equal(node.event('cell-founded'), undefined);
  });

  await step('a node with another key stays outside', async () => {
    const node = await launch(
      cluster,
      'n2',
      `echo ${address}`,
      randomBytes(32).toString('base64url'),
    );
    await until('the warning', () => node.event('key-mismatch'));
    assert.notEqual((await cluster.ready([node])).cellId, cellId);
    await cluster.kill(node);
  });

  await step('a rehearsal never runs the command', async () => {
    mkdirSync(cluster.dataDir('n3'), { mode: 0o700 });
    markRehearsal(cluster.dataDir('n3'));
    const called = join(cluster.root, 'called');
    await cluster.ready([await launch(cluster, 'n3', `touch ${shellQuote(called)}`)]);
    assert.ok(!existsSync(called));
  });

  await step('an embedded node calls a function', async () => {
    const requests: DiscoverRequest[] = [];
    process.env['DOCKER_HOST'] = `unix://${join(cluster.root, 'no-engine.sock')}`;
    const node = await createNode({
      key: KEY,
      dataDir: cluster.dataDir('n4'),
      profile: 'test',
      mdns: false,
      http: false,
      p2pHost: ['127.0.0.1'],
      p2pPort: { port: 0, fixed: true },
      discover: (request) => {
        requests.push(request);
        return [address];
      },
    });
    try {
      await until('it votes', async () =>
        (await first.status()).voters.some(({ nodeId }) => nodeId === node.nodeId),
      );
      const { signal: _, ...given } = requests[0]!;
      assert.deepEqual(given, {
        nodeId: node.nodeId,
        clusterName: 'skein',
        addresses: node.addresses,
      });
    } finally {
      await node.stop('now');
    }
  });
});
