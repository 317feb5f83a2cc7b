/** Somebody upgrades a cluster of 0.6.0 one node at a time, although this build refuses that release. */
import assert from 'node:assert/strict';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import { LAST_RELEASE } from '../../protocol/releases.ts';
import { runCli } from '../support/cli.ts';
import type { Cluster } from '../support/cluster.ts';
import { HeldRun } from '../support/held-run.ts';
import { readLedger } from '../support/ledger.ts';
import { working } from '../support/pipelines.ts';
import { released } from '../support/released.ts';
import { scenario } from '../support/scenario.ts';
import { script, type TestNode } from '../support/test-node.ts';
import { until } from '../support/until.ts';
import { again, checkUpgraded, inTurn, raised, replace } from '../support/upgrade.ts';

const old = released('9c162002');
const last = released(LAST_RELEASE.commit);

/** Unlike `replace`, this does not wait for the node to join. */
async function install(cluster: Cluster, node: TestNode, program: string): Promise<TestNode> {
  node.kill('SIGTERM');
  await node.exited;
  return cluster.launch(node.name, { program });
}

const messageOf = (node: TestNode, event: string): Promise<string> =>
  until(`${node.name} logs ${event}`, () => node.event(event)?.msg);

scenario(
  'both sides say what to do, and the upgraded nodes wait for the last old one',
  { size: 3, ...old },
  async (cluster, step) => {
    const [first, second, third] = await inTurn(cluster);
    const finished = await cluster.submit(first!, {
      ledger: cluster.ledger,
      modules: { a: { run: working(0.05) } },
    });
    await cluster.final(finished);
    const upgraded = await install(cluster, first!, script);

    await step('the first upgraded node and the old ones name the version to install', async () => {
      assert.match(
        await messageOf(upgraded, 'version-mismatch'),
        /Skein 0\.6\.0, is too old for this node, Skein \S+: stop all nodes that are this old, install/,
      );
      for (const node of [second!, third!])
        assert.match(
          await messageOf(node, 'version-mismatch'),
          /this node, Skein 0\.6\.0, is too old for the node at .*: install Skein \S+ here/,
        );
      await messageOf(upgraded, 'upgrade-waits');
      const { stdout, stderr } = await runCli(cluster, ['status', '--data-dir', upgraded.dataDir]);
      assert.match(
        stdout + stderr,
        /neither leads nor takes over, because Skein is too old on n\d/,
      );
    });

    await step('the old nodes continue, and two upgraded ones do not', async () => {
      await install(cluster, second!, script);
      await messageOf(cluster.node(second!.name), 'upgrade-waits');
      await cluster.leader([third!]);
      const run = await cluster.submit(third!, {
        ledger: cluster.ledger,
        modules: { b: { run: working(0.05) } },
      });
      await cluster.final(run, third);
      const refused = await runCli(cluster, ['cluster', 'recover', '--data-dir', upgraded.dataDir]);
      assert.match(refused.stderr, /neither leads nor takes over/);
      for (const node of cluster.others(third!))
        for (const event of ['leader-elected', 'cell-succeeded', 'log-upgraded'])
          assert.equal(node.event(event), undefined, `${node.name}: ${event}`);
    });

    await step('upgrading the last node completes the upgrade', async () => {
      await replace(cluster, third!, script);
      await raised(cluster);
      await checkUpgraded(cluster);
    });
  },
);

scenario(
  'a node follows a leader of the last release in a cell that a node of 0.6.0 holds back',
  { size: 3, profile: 'default', program: old.program, skip: old.skip ?? last.skip },
  async (cluster, step) => {
    const [oldest, middle, newest] = [cluster.node('n0'), cluster.node('n1'), cluster.node('n2')];
    await replace(cluster, middle, last.program);
    await replace(cluster, newest, last.program);
    while ((await cluster.leader()).name !== 'n1') {
      const leader = await cluster.leader();
      await replace(cluster, leader, leader.name === oldest.name ? old.program : last.program);
    }
    const upgraded = await install(cluster, cluster.node('n2'), script);

    await step('it votes, runs modules and answers reads', async () => {
      await until('it is a member', async () => (await upgraded.status()).node.phase === 'member');
      const run = await HeldRun.begin(cluster, upgraded);
      assert.equal((await run.end(upgraded)).phase, 'succeeded');
      assert.equal(upgraded.event('log-upgraded'), undefined);
    });

    await step('it changes over when that leader raises the level', async () => {
      await replace(cluster, cluster.node('n0'), script);
      await messageOf(upgraded, 'log-upgraded');
      await replace(cluster, cluster.node('n1'), script);
      await until('the current level', () =>
        cluster.alive.some((node) => node.event('level-raised')?.msg?.includes(`level ${LEVEL};`)),
      );
      await checkUpgraded(cluster);
      assert.deepEqual(again(readLedger(cluster.ledger)), []);
    });
  },
);
