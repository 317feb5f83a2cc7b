/** What a user sees on the command line when nodes go offline, return and are removed. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Cli, runCli } from '../support/cli.ts';
import { waitingFor } from '../support/pipelines.ts';
import { scenario } from '../support/scenario.ts';
import type { TestNode } from '../support/test-node.ts';
import { until } from '../support/until.ts';

// The test profile's countdown is so short that a client on a busy host can miss it.
const options = { size: 2, profile: 'default' } as const;

scenario('an offline node is listed until it is removed', options, async (cluster, step) => {
  const lost = await cluster.leader();
  const { name } = cluster.others(lost)[0]!;
  const skein = (...args: string[]): ReturnType<typeof runCli> =>
    runCli(cluster, [...args, '--data-dir', cluster.dataDir(name)]);
  const offlineOn = (node: TestNode, ...names: string[]): Promise<unknown> =>
    until(`${node.name} to list [${names.join()}] as offline`, async () => {
      const { health, quorum } = await node.status();
      return quorum && health?.offline.map((one) => one.name).join() === names.join();
    });

  await step('a node that is online cannot be removed', async () => {
    await until('a healthy cluster', async () => (await skein('status', '--check')).code === 0);
    const refused = await skein('node', 'remove', lost.name);
    assert.equal(refused.code, 6);
    assert.match(refused.stderr, new RegExp(`${lost.name} is online`));
  });

  await step(
    'runs watch shows the takeover countdown, and the surviving node logs module events',
    async () => {
      const gate = join(cluster.root, 'gate');
      const stays = cluster.node(name);
      const modules = { wait: { run: waitingFor(gate) } };
      const runId = await cluster.submit(stays, { ledger: cluster.ledger, name: 'held', modules });
      const watch = new Cli(cluster, ['runs', 'watch', runId, '--data-dir', cluster.dataDir(name)]);
      await until('the watcher to start', () => watch.stdout.includes('held'));
      await cluster.redundant();
      await cluster.kill(lost);
      await until('the countdown', () => /takes over in \d+ second/.test(watch.stderr));
      await until('the takeover', () => stays.event('cell-succeeded'));
      writeFileSync(gate, '');
      assert.equal((await watch.exited).code, 0);
      await until(
        'the log lines',
        () => stays.event('module-started') && stays.event('module-ended'),
      );
    },
  );

  await step(
    'the offline node is still listed after a restart, even by a node without a log',
    async () => {
      await cluster.kill(cluster.node(name));
      await offlineOn(await cluster.launch(name), lost.name);
      await offlineOn(await cluster.launch('worker', { args: ['--no-vote'] }), lost.name);
      const { code, stdout } = await skein('status', '--check');
      assert.equal(code, 1);
      assert.match(stdout, new RegExp(`^Health: +${lost.name} is offline`));
      assert.doesNotMatch(stdout, /add a second node/);
      assert.match(
        (await skein('node', 'list')).stdout,
        new RegExp(`^${lost.name} .* offline`, 'm'),
      );
      const metrics = await cluster.node(name).ask('GET', '/metrics');
      assert.match(
        String(metrics.body),
        new RegExp(`^skein_node_offline\\{node="${lost.name}".* 1$`, 'm'),
      );
    },
  );

  await step('the offline node can be removed', async () => {
    const remove = ['node', 'remove', lost.name];
    await until('its session to end', async () => (await skein(...remove)).code !== 6);
    await offlineOn(cluster.node(name));
    await offlineOn(cluster.node('worker'));
    assert.equal((await skein(...remove)).code, 2);
  });

  await step(
    'a removed node is listed as offline again after it rejoins and shuts down',
    async () => {
      const back = await cluster.launch(lost.name);
      await cluster.ready(cluster.alive, 1);
      back.kill('SIGTERM');
      await back.exited;
      await offlineOn(cluster.node(name), lost.name);
      await until('the shutdown', async () =>
        /It was shut down/.test((await skein('status')).stdout),
      );
      for (let i = 0; i < 2; i++)
        assert.equal((await skein('node', 'remove', lost.name, '--request-key', 'twice')).code, 0);
      await offlineOn(cluster.node(name));
      await offlineOn(cluster.node('worker'));
    },
  );
});
