/** Restarting real nodes with another cluster key, without a rotation. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fingerprintOf, formatKey } from '../../../src/io/key/cluster-key.ts';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';
import type { TestNode } from '../support/test-node.ts';
import { until } from '../support/until.ts';

const SECOND = formatKey(new Uint8Array(32).fill(2));
const THIRD = formatKey(new Uint8Array(32).fill(3));
const FOURTH = formatKey(new Uint8Array(32).fill(4));
/** Longer than a node with the test profile waits before it takes over. */
const WATCH_MS = 5000;
const USES_SECRET = `modules: { a: { secrets: [TOKEN], run: 'test "$TOKEN" = swordfish' } }`;

scenario(
  'a cluster keeps its runs and secrets when its key is replaced',
  { size: 2 },
  async (cluster, step) => {
    const [pipeline, backup] = [join(cluster.root, 'pipeline.yaml'), join(cluster.root, 'backup')];
    const cli = async (node: string, args: readonly string[], succeeds = true): Promise<string> => {
      const result = await runCli(cluster, [...args, '--data-dir', cluster.dataDir(node)], {
        SKEIN_MDNS: 'false',
      });
      assert.equal(result.code === 0, succeeds, result.stdout + result.stderr);
      return result.stdout + result.stderr;
    };
    const launchWaiting = async (name: string, key: string): Promise<TestNode> => {
      const node = await cluster.launch(name, { env: { SKEIN_KEY: key } });
      await until(
        `${name} waits`,
        () => node.event('key-unconfirmed') && node.event('node-started'),
      );
      return node;
    };
    const shutDown = async (name: string): Promise<void> => {
      cluster.node(name).kill('SIGTERM');
      await cluster.node(name).exited;
    };
    writeFileSync(pipeline, USES_SECRET);
    await cluster.node('n0').ask('PUT', '/api/v1/secrets/TOKEN', { value: 'swordfish' });
    await cli('n1', ['run', pipeline]);
    await cluster.redundant();
    await cluster.kill(...cluster.alive);

    await step(
      'a voter and a standby with different new keys wait, and report the reason',
      async () => {
        await cluster.kill(await launchWaiting('n0', SECOND));
        const nodes = await Promise.all([launchWaiting('n0', SECOND), launchWaiting('n1', THIRD)]);
        const watched = delay(WATCH_MS);
        const why =
          /waiting for a member with the same cluster key \(such as node "n1"\)[^]*skein key accept/;
        const commands = [
          ['status', '--check'],
          ['run', pipeline],
          ['backup', backup],
        ];
        for (const said of await Promise.all(commands.map((args) => cli('n0', args, false)))) {
          assert.match(said, why);
          assert.doesNotMatch(said, /missing voters|0 finished|may have been recorded/);
        }
        assert.match(await cli('n0', ['doctor'], false), /has not met a member/);
        await watched;
        for (const node of nodes) {
          const ready = await node.ask('GET', '/readyz');
          const recover = await node.ask('POST', '/api/v1/cluster:recover', {});
          for (const { status, body } of [ready, recover])
            assert.match(`${status} ${JSON.stringify(body)}`, /^503 .*waiting for a member/);
          assert.equal(node.event('leader-elected') ?? node.event('cell-succeeded'), undefined);
        }
      },
    );

    await step('runs and secrets are available again once both nodes share a key', async () => {
      await cli('n1', ['stop']);
      await cluster.node('n1').exited;
      await launchWaiting('n1', SECOND);
      await until(
        'no condition remains',
        async () => (await cluster.ready()).troubles === undefined,
      );
      await cli('n1', ['run', pipeline]);
      assert.match(await cli('n0', ['backup', backup]), /Saved 2 runs/);
      assert.ok((await cli('n9', ['restore', backup])).includes(fingerprintOf(SECOND)));
    });

    await step(
      'after a clean cluster shutdown, a node with a new key still waits for the other member',
      async () => {
        await shutDown('n1');
        await shutDown('n0');
        const node = await launchWaiting('n0', FOURTH);
        assert.match(await cli('n0', ['status'], false), /such as node "n1"/);
        assert.equal(node.event('leader-elected'), undefined);
        await launchWaiting('n1', FOURTH);
        await cluster.ready();
      },
    );

    await step(
      'key accept unblocks a waiting node, and still applies after a restart',
      async () => {
        await cluster.kill(...cluster.alive);
        const node = await launchWaiting('n0', THIRD);
        assert.match((await runCli(cluster, ['key', 'accept'])).stdout, /no longer waits/);
        await until('it leads', () => node.event('leader-elected'));
        await cluster.kill(node);
        const restarted = await cluster.launch('n0');
        await until('it leads again', () => restarted.event('leader-elected'));
        assert.ok((await cli('n0', ['key', 'show'])).includes(THIRD));
      },
    );

    await step(
      'a node waits neither for a removed member nor for a node without a log',
      async () => {
        await launchWaiting('n1', THIRD);
        await cluster.ready();
        await shutDown('n1');
        await until('n1 is offline', async () =>
          (await cluster.node('n0').status()).health?.offline.some(({ name }) => name === 'n1'),
        );
        await cli('n0', ['node', 'remove', 'n1']);
        await cluster.launch('n2', { env: { SKEIN_KEY: THIRD }, args: ['--no-vote'] });
        await until('n2 has joined', async () =>
          /Nodes: +2 with/.test(await cli('n0', ['status'])),
        );
        await cluster.kill(...cluster.alive);
        const node = await cluster.launch('n0', { env: { SKEIN_KEY: SECOND } });
        await until('it leads', () => node.event('leader-elected'));
        assert.equal(node.event('key-unconfirmed'), undefined);
      },
    );
  },
);
