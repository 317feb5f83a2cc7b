/** Nodes whose process hangs while the real supervisor runs their exclusive modules. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { FenceTimeoutJson } from '../../../src/http/routes/fence-timeout.ts';
import { timingProfiles } from '../../../src/options/timing.ts';
import type { Cluster } from '../support/cluster.ts';
import { readLedger } from '../support/ledger.ts';
import { ticking } from '../support/pipelines.ts';
import { scenario } from '../support/scenario.ts';
import type { TestNode } from '../support/test-node.ts';
import { until } from '../support/until.ts';

const PATH = '/api/v1/cluster/fence-timeout';
/** A stall that would end both the lease and the session of an ordinary node. */
const STALL_MS = 2 * timingProfiles.test.sessionTtlMs;

/** Starts the modules, stalls each node in turn, and checks that every module has run once. */
async function runThroughStalls(cluster: Cluster, keys: readonly object[]) {
  const finish = join(cluster.newDirectory(), 'finish');
  const run = ticking(0.02, `[ ! -e '${finish}' ]`);
  const modules = Object.fromEntries(keys.map((key, index) => [`m${index}`, { run, ...key }]));
  const runId = await cluster.submit(cluster.alive[0]!, { ledger: cluster.ledger, modules });
  const executions = () => readLedger(cluster.ledger).filter((one) => one.runId === runId);
  await until('all modules run', () => executions().length === keys.length);
  for (const node of cluster.alive) {
    await stall(node);
    await cluster.ready();
  }
  writeFileSync(finish, '');
  assert.equal((await cluster.final(runId)).phase, 'succeeded');
  assert.equal(executions().length, keys.length);
}

async function stall(node: TestNode) {
  node.kill('SIGSTOP');
  await new Promise((resolve) => setTimeout(resolve, STALL_MS));
  node.kill('SIGCONT');
}

scenario('a stalled node keeps its exclusive modules', { size: 1 }, async (cluster, step) => {
  await step('if it is the only node', () =>
    runThroughStalls(cluster, [{ effectful: true }, { mutex: 'database' }]),
  );

  await step('in a cluster of three, within the fence timeout', async () => {
    const [first] = cluster.alive;
    assert.equal((await first!.ask('PUT', PATH, { timeoutMs: 60_000 })).status, 200);
    for (const name of ['second', 'third']) await cluster.launch(name);
    await cluster.ready();
    await until(
      'the timeout is in effect',
      async () => (await first!.get<FenceTimeoutJson>(PATH)).activeMs === 60_000,
    );
    await runThroughStalls(cluster, [{ effectful: true }, { effectful: true }, { mutex: 'a' }]);
  });

  await step('a longer timeout names the offline node that it waits for', async () => {
    const leader = await cluster.leader();
    const [lost] = cluster.others(leader);
    lost!.kill('SIGTERM');
    await until('the node has left', () => !lost!.alive);
    const { body } = await leader.ask('PUT', PATH, { timeoutMs: 120_000 });
    const { timeoutMs, activeMs, waitsFor } = body as FenceTimeoutJson;
    assert.deepEqual([timeoutMs, activeMs, waitsFor], [120_000, 60_000, [lost!.name]]);
  });
});
