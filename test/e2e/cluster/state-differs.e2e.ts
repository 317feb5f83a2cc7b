/** Plants a difference in the state of real nodes, and follows the manual to repair it. */
import assert from 'node:assert/strict';
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { recordTerm } from '../../../src/core/cell/state/lineage/lineage.ts';
import type { NodeId } from '../../../src/core/lib/ids.ts';
import type { RunJson } from '../../../src/http/views/runs.ts';
import { checkLog } from '../../../src/io/log-directory/check-log.ts';
import { logDirectory, setAsideLogs } from '../../../src/io/log-directory/directories.ts';
import { writeLog } from '../../../src/io/log-directory/recover-log.ts';
import { startWebhook } from '../../support/receivers.ts';
import { runCli } from '../support/cli.ts';
import { WAIT_FOR_QUORUM, type Cluster } from '../support/cluster.ts';
import { layers } from '../support/pipelines.ts';
import { scenario } from '../support/scenario.ts';
import type { TestNode } from '../support/test-node.ts';
import { until } from '../support/until.ts';

const env = { ...WAIT_FOR_QUORUM, SKEIN_LOG_LEVEL: 'debug' };
const PLANTED = 'planted';

async function skein(cluster: Cluster, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runCli(cluster, args);
  assert.equal(code, 0, stderr);
  return stdout;
}

async function finishedRun(cluster: Cluster): Promise<string> {
  const runId = await cluster.submit(cluster.alive[0]!, layers(cluster.ledger, 2, 2, 0.01));
  for (const node of cluster.alive) await cluster.final(runId, node);
  return runId;
}

/** Restarts a node with a log that passes every checksum, but in which each run has another reason. */
async function plant(cluster: Cluster, node: TestNode): Promise<TestNode> {
  const { nodeId } = (await node.status()).node;
  await cluster.kill(node);
  const folder = logDirectory(node.dataDir);
  const { inspected, salvaged } = checkLog(folder, nodeId as NodeId);
  assert.ok(inspected.type === 'whole');
  const { state, config } = salvaged;
  for (const run of state.runs.values()) Object.assign(run, { reason: PLANTED });
  const { entries } = inspected.recovered;
  // Salvaging records no terms, so two planted nodes would also differ from each other.
  let configAtEntry = config!;
  for (const entry of entries) {
    configAtEntry = entry.config ?? configAtEntry;
    recordTerm(state, entry, configAtEntry);
  }
  const { index, term } = entries.at(-1)!;
  rmSync(folder, { recursive: true });
  mkdirSync(folder);
  await writeLog(folder, { index, term, config: config! }, state, inspected.identity);
  const restarted = await cluster.launch(node.name);
  await cluster.ready();
  return restarted;
}

async function awaitReports(cluster: Cluster, names: readonly string[]): Promise<void> {
  for (const node of cluster.alive)
    await until(`${node.name} reports [${names.join()}]`, async () => {
      const { troubles = [] } = await node.status();
      const reported = troubles.flatMap(({ code, name }) => (code === 'state-differs' ? name : []));
      return reported.sort().join() === names.join();
    });
}

async function replaceLog(cluster: Cluster, node: TestNode): Promise<TestNode> {
  node.kill('SIGTERM');
  await node.exited;
  await skein(cluster, 'log', 'set-aside', node.dataDir);
  return joinAndAgree(cluster, node.name);
}

/** Starts a node, and waits for a comparison of all nodes that finds no difference. */
async function joinAndAgree(cluster: Cluster, name: string): Promise<TestNode> {
  const { commitIndex } = await (await cluster.leader()).status();
  const node = await cluster.launch(name);
  await until('a comparison of all nodes', () =>
    cluster.alive
      .flatMap(({ lines }) => lines.filter(({ event }) => event === 'states-compared'))
      .some(
        ({ index, members }) => Number(index) > commitIndex && members === cluster.alive.length,
      ),
  );
  await awaitReports(cluster, []);
  return node;
}

async function isPlantedOn(node: TestNode, runId: string): Promise<boolean> {
  return (await node.get<RunJson>(`/api/v1/runs/${runId}?consistency=local`)).reason === PLANTED;
}

scenario(
  'a node whose state differs is reported and repaired',
  { size: 3, env },
  async (cluster, step, t) => {
    const { host, received } = await startWebhook(t);
    await skein(cluster, 'notify', 'add', 'ops', `http://${host}/hook`);
    const runId = await finishedRun(cluster);
    const odd = await plant(cluster, cluster.others(await cluster.leader())[0]!);
    const backup = join(cluster.root, 'differing.backup');

    await step(
      'the status, the metrics and a notification name it, and runs continue',
      async () => {
        await awaitReports(cluster, [odd.name]);
        const { code, stdout } = await runCli(cluster, ['status', '--check']);
        assert.equal(code, 1);
        assert.match(
          stdout,
          new RegExp(`^Condition: +${odd.name} .* differs from that of n. and n.`, 'm'),
        );
        const { body } = await odd.ask('GET', '/metrics');
        assert.match(
          String(body),
          new RegExp(`^skein_state_differs\\{node="${odd.name}".* 1$`, 'm'),
        );
        const sent = await until('a notification', () =>
          received.find((one) => one.body['event'] === 'state-differs'),
        );
        assert.equal(sent.body['node'], odd.name);
        await finishedRun(cluster);
      },
    );

    await step('it gets the state of the others, and keeps its old log', async () => {
      await skein(cluster, 'backup', backup, '--data-dir', odd.dataDir);
      assert.match(
        (await runCli(cluster, ['log', 'set-aside', odd.dataDir])).stderr,
        /A node is running/,
      );
      const repaired = await replaceLog(cluster, odd);
      assert.equal(await isPlantedOn(repaired, runId), false);
      const { nodeId } = (await repaired.status()).node;
      const [run] = checkLog(
        setAsideLogs(odd.dataDir)[0]!,
        nodeId as NodeId,
      ).salvaged.state.runs.values();
      assert.equal(run?.reason, PLANTED);
      await cluster.ready();
      await cluster.check();
    });

    await step(
      'its backup has the differing state, and raises no alarm when it is restored',
      async () => {
        await cluster.kill(...cluster.alive);
        await skein(cluster, 'restore', backup, '--data-dir', cluster.dataDir('n3'));
        await cluster.launch('n3');
        assert.equal(await isPlantedOn(await joinAndAgree(cluster, 'n4'), runId), true);
      },
    );
  },
);

scenario(
  'a leader that differs from both followers is repaired',
  { size: 3, env },
  async (cluster) => {
    const runId = await finishedRun(cluster);
    const leader = await cluster.leader();
    // A restart would depose the leader, so the followers are altered instead.
    for (const follower of cluster.others(leader)) await plant(cluster, follower);
    await awaitReports(cluster, [leader.name]);
    assert.equal(await isPlantedOn(await replaceLog(cluster, leader), runId), true);
    await finishedRun(cluster);
  },
);

scenario('either of two nodes can be repaired', { size: 2, env }, async (cluster, step) => {
  const runId = await finishedRun(cluster);
  for (const role of ['standby', 'leader'])
    await step(`both are reported until the ${role} has a new log`, async () => {
      await cluster.ready();
      const leader = await cluster.leader();
      const odd = await plant(cluster, role === 'leader' ? leader : cluster.others(leader)[0]!);
      await awaitReports(cluster, ['n0', 'n1']);
      await replaceLog(cluster, odd);
      for (const node of cluster.alive) assert.equal(await isPlantedOn(node, runId), false);
      await finishedRun(cluster);
    });
});
