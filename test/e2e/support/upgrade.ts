/** The steps of an upgrade, in which nodes change their version one at a time or all at once. */
import assert from 'node:assert/strict';
import { runCli } from './cli.ts';
import { withClients } from './clients.ts';
import type { Cluster } from './cluster.ts';
import { checkEvidenceWithoutLog } from './evidence.ts';
import { HeldRun } from './held-run.ts';
import { readLedger, type Execution } from './ledger.ts';
import { working } from './pipelines.ts';
import { script, type TestNode } from './test-node.ts';
import { until } from './until.ts';

/** Faster clients would use up their submissions before the last node is replaced. */
export const STEADY = { pauseMs: 400 };

/** The leader first, then the others. */
export async function inTurn(cluster: Cluster): Promise<readonly TestNode[]> {
  const leader = await cluster.leader();
  return [leader, ...cluster.others(leader)];
}

/** Ends a node in good order and starts another version on its data. */
export async function replace(cluster: Cluster, node: TestNode, next: string): Promise<TestNode> {
  node.kill('SIGTERM');
  await until(`${node.name} ends`, () => node.ended !== undefined);
  assert.deepEqual(node.ended, { code: 0, signal: null });
  const after = await cluster.launch(node.name, { program: next });
  await cluster.ready();
  return after;
}

/** Stops all nodes without waiting for their modules, and starts this build on their data. */
export async function upgradeStopped(
  cluster: Cluster,
  how: 'killed' | 'stopped' = 'killed',
): Promise<void> {
  const nodes = cluster.alive;
  if (how === 'killed') await cluster.kill(...nodes);
  else
    for (const node of nodes) {
      const { code, stderr } = await runCli(cluster, ['stop', '--now', '--data-dir', node.dataDir]);
      assert.equal(code, 0, stderr);
      await node.exited;
    }
  for (const { name } of nodes) await cluster.launch(name, { program: script });
  await cluster.ready();
}

/** Like `Cluster.check`, for a cluster whose log has changed over. */
export async function checkUpgraded(cluster: Cluster): Promise<void> {
  const { alive: nodes, accepted, ledger } = cluster;
  for (const runId of accepted.keys()) await cluster.final(runId);
  await checkEvidenceWithoutLog({ nodes, accepted, ledger });
  for (const node of nodes) assert.equal(node.errors, '', `stderr of ${node.name}`);
}

export const raised = (cluster: Cluster): Promise<unknown> =>
  until('the log may hold what is new', () =>
    cluster.alive.some((node) => node.event('level-raised') !== undefined),
  );

/** Executions of modules that were executed before. */
export function again(executions: readonly Execution[]): Execution[] {
  const byModule = Map.groupBy(executions, ({ runId, module }) => `${runId} ${module}`);
  return [...byModule.values()].flatMap((all) => all.slice(1));
}

/**
 * Upgrades every node from the release `program` while modules run and clients submit, and takes
 * the first node back once. Asserts that every module runs once.
 */
export async function upgradeUnderLoad(
  cluster: Cluster,
  program: string,
  load = STEADY,
): Promise<void> {
  await withClients(
    cluster,
    async () => {
      const long = Array.from({ length: 6 }, (_, i) => [`long${i}`, { run: working(3) }] as const);
      const modules = Object.fromEntries(long);
      const [first, ...others] = await inTurn(cluster);
      const runId = await cluster.submit(first!, { ledger: cluster.ledger, modules });
      const upgraded = await replace(cluster, first!, script);
      // While one node is old, any of them can go back.
      const back = await replace(cluster, upgraded, program);
      for (const node of [...others, back]) await replace(cluster, node, script);
      await cluster.final(runId);
    },
    load,
  );
  await cluster.check();
  assert.deepEqual(again(readLedger(cluster.ledger)), []);
}

/** Asserts that the cluster raises its level, and then admits the release `program` only as a worker. */
export async function assertOnlyWorks(cluster: Cluster, program: string): Promise<void> {
  await raised(cluster);
  const late = await cluster.launch('n3', { program });
  await until('it works', async () => (await late.status()).node.phase === 'worker');
  const held = await HeldRun.begin(cluster, late);
  await held.end(late);
  assert.equal((await late.status()).node.phase, 'worker');
  assert.ok(cluster.others(late).some((node) => node.event('node-too-old') !== undefined));
  await cluster.check();
}
