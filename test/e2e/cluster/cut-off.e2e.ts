/** A standby that restarts without its leader serves its clients, and founds a cell only for a write. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { runCli } from '../support/cli.ts';
import type { TestNode } from '../support/test-node.ts';
import { scenario } from '../support/scenario.ts';
import { until } from '../support/until.ts';

scenario(
  'a partitioned node creates no cell until a client sends a write request',
  { size: 2 },
  async (cluster, step) => {
    const { name } = cluster.others(await cluster.leader())[0]!;
    const skein = (...args: string[]): ReturnType<typeof runCli> =>
      runCli(cluster, [...args, '--data-dir', cluster.dataDir(name)]);
    const pipeline = { ledger: cluster.ledger, modules: { greet: { run: 'echo hello' } } };
    const runId = await cluster.submit(cluster.node(name), pipeline);
    await cluster.final(runId, cluster.node(name));
    await cluster.redundant();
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

    await step('monitoring shows that the node is partitioned', async () => {
      assert.equal((await skein('status', '--check')).code, 1);
      const metrics = String((await node.ask('GET', '/metrics')).body);
      for (const [metric, value] of Object.entries({ leader: 0, healthy: 0, cut_off: 1 }))
        assert.match(metrics, new RegExp(`^skein_${metric}(\\{.*\\})? ${value}$`, 'm'));
    });

    await step('submitting a run creates a new cell', async () => {
      assert.equal(
        (await cluster.final(await cluster.submit(node, pipeline), node)).phase,
        'succeeded',
      );
      assert.equal((await node.status()).cutOff, undefined);
    });
  },
);

scenario('an operator recovers a partitioned node', { size: 2 }, async (cluster, step) => {
  const cutOffStandby = async (): Promise<TestNode> => {
    const { name } = cluster.others(await cluster.leader())[0]!;
    const pipeline = { ledger: cluster.ledger, modules: { greet: { run: 'true' } } };
    await cluster.final(await cluster.submit(cluster.node(name), pipeline), cluster.node(name));
    await cluster.redundant();
    await cluster.kill(...cluster.alive);
    const node = await cluster.launch(name);
    await until('the node to be cut off', async () => (await node.status()).cutOff === true);
    return node;
  };
  const vouch = async (node: TestNode): Promise<void> => {
    const headers = { 'Idempotency-Key': 'once' };
    const { status, body } = await node.ask('POST', '/api/v1/cluster:vouch', {}, headers);
    assert.equal(status, 200, JSON.stringify(body));
  };
  const { name: leader } = await cluster.leader();
  let node = await cutOffStandby();

  await step('an action without a quorum succeeds, and the node is then killed', async () => {
    assert.equal((await node.ask('POST', '/api/v1/blobs:gc', {})).status, 200);
    await cluster.kill(node);
    node = await cluster.launch(node.name);
    await until('the node to be cut off', async () => (await node.status()).cutOff === true);
  });

  await step('a confirmation that is sent several times is audited once', async () => {
    await Promise.all([vouch(node), vouch(node)]);
    await vouch(node);
    const audited = await until('the audit entry', async () => {
      const { body } = await node.ask('GET', '/api/v1/audit');
      return JSON.stringify(body).match(/"cluster\.vouch"/g) ?? undefined;
    });
    assert.equal(audited.length, 1);
  });

  await step('the action from before the crash reaches the audit log', async () => {
    await until('the saved entry', async () =>
      JSON.stringify(await node.get('/api/v1/audit')).includes('"blobs.gc"'),
    );
  });

  await step('resending the confirmation in a later outage has no effect', async () => {
    await cluster.launch(leader);
    await until('the vote to return', async () => (await node.status()).leader === leader);
    node = await cutOffStandby();
    await vouch(node);
    assert.equal((await node.status()).cutOff, true);
  });

  await step('the key can be rotated without the missing node', async () => {
    const args = ['key', 'rotate', '--force', '--data-dir', cluster.dataDir(node.name)];
    const { code, stdout, stderr } = await runCli(cluster, args);
    assert.equal(code, 0, stderr);
    assert.ok((stdout + stderr).includes(leader));
  });
});
