/** What a user sees on the command line when nodes go offline, return and are removed. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Cli, runCli } from '../support/cli.ts';
import { waitingFor } from '../support/pipelines.ts';
import { scenario } from '../support/scenario.ts';
import type { TestNode } from '../support/test-node.ts';
import { until } from '../support/until.ts';
import { Workspace } from '../support/workspace.ts';
import type { RunJson } from '../../../src/http/views/runs.ts';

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
      assert.match(stdout, new RegExp(`^Health: +${lost.name} is offline`, 'm'));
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

const PRUNE = `name: prune
modules:
  prune:
    foreach: nodes
    run: echo "\${{ item }} on \${{ node.name }}" >> "$LOG"
    env: { LOG: LOG_FILE }
`;

scenario('a module or a command runs once on every node', { size: 3 }, async (cluster, step) => {
  const user = new Workspace(cluster);
  const log = join(user.cwd, 'log');
  writeFileSync(join(user.cwd, 'prune.yaml'), PRUNE.replace('LOG_FILE', log));
  const logged = (): string[] => user.read('log').trimEnd().split('\n').sort();
  const names = cluster.alive.map(({ name }) => name).sort();
  const lost = cluster.others(await cluster.leader())[0]!;
  const rest = names.filter((name) => name !== lost.name);

  await step("exec labels the output, and keeps each node's files apart", async () => {
    const script = 'echo one; printf two; echo "$SKEIN_NODE" > name.txt';
    const { code, stdout } = await user.run(`skein exec --all-nodes --shell -- '${script}'`);
    assert.equal(code, 0);
    assert.equal(stdout, names.map((name) => `${name}: one\n${name}: two\n`).join(''));
    for (const name of names)
      assert.equal(user.read(user.find(`skein-*/${name}/name.txt`)[0]!), `${name}\n`);
  });

  await step('an offline node fails the run, unless it may be skipped', async () => {
    await cluster.kill(lost);
    const [ran, skipped, failed] = await Promise.all([
      user.run('skein run prune.yaml'),
      user.run('skein exec --all-nodes --offline skip -- true'),
      user.run('skein exec --all-nodes -- true'),
    ]);
    assert.deepEqual([ran.code, skipped.code, failed.code], [1, 0, 125]);
    for (const { stdout, stderr } of [ran, skipped, failed])
      assert.match(stdout + stderr, new RegExp(`node ${lost.name} is offline`));
    assert.deepEqual(
      logged(),
      rest.map((name) => `${name} on ${name}`),
    );
  });

  await step('a rerun repeats only the node that has returned', async () => {
    const returned = await cluster.launch(lost.name);
    await cluster.ready();
    const { runs } = await returned.get<{ runs: RunJson[] }>('/api/v1/runs');
    const { runId } = runs.find(({ name }) => name === 'prune')!;
    assert.equal((await user.run(`skein runs rerun ${runId} --failed`)).code, 0);
    assert.deepEqual(
      logged(),
      names.map((name) => `${name} on ${name}`),
    );
  });
});
