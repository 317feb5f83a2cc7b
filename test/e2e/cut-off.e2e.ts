/** A standby that restarts without its leader serves its clients, and founds a cell only for a write. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { runCli } from './support/cli.ts';
import { scenario } from './support/scenario.ts';
import { until } from './support/until.ts';

scenario('a cut-off node waits until a client writes', { size: 2 }, async (cluster, step) => {
  const { name } = cluster.others(await cluster.leader())[0]!;
  const skein = (...args: string[]): ReturnType<typeof runCli> =>
    runCli(cluster, [...args, '--data-dir', cluster.dataDir(name)]);
  const pipeline = { ledger: cluster.ledger, modules: { greet: { run: 'echo hello' } } };
  const runId = await cluster.submit(cluster.node(name), pipeline);
  await cluster.final(runId, cluster.node(name));
  await cluster.kill(...cluster.alive);
  const node = await cluster.launch(name);

  await step('health checks, status, logs and backups work without a new cell', async () => {
    await until('readiness', async () => (await node.ask('GET', '/readyz')).status === 200);
    const status = await skein('status');
    assert.equal(status.code, 0);
    assert.match(status.stdout, /This node is cut off from n\d/);
    assert.match((await skein('logs', runId, 'greet')).stdout, /hello/);
    const backup = await skein('backup', join(cluster.root, 'backup'));
    assert.match(backup.stdout + backup.stderr, /\b1 run\b/);
    assert.equal((await node.status()).cutOff, true);
  });

  await step('a new run founds one', async () => {
    assert.equal(
      (await cluster.final(await cluster.submit(node, pipeline), node)).phase,
      'succeeded',
    );
    assert.equal((await node.status()).cutOff, undefined);
  });
});
