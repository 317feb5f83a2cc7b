/** Tests that killing a node's processes from outside does not use up a module's attempts. */
import assert from 'node:assert/strict';
import type { Cluster } from '../support/cluster.ts';
import { HeldRun, lossesOf } from '../support/held-run.ts';
import { markedProcesses } from '../support/processes.ts';
import { scenario } from '../support/scenario.ts';
import type { TestNode } from '../support/test-node.ts';

function signal(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name);
  } catch (error) {
    // A child may end with its parent, before its own signal.
    assert.equal((error as NodeJS.ErrnoException).code, 'ESRCH');
  }
}

async function endsWell(cluster: Cluster, run: HeldRun, node: TestNode): Promise<number> {
  const ended = await run.end(node);
  assert.deepEqual(
    new Set(ended.moduleList.map(({ phase, attempt }) => `${phase} ${attempt}`)),
    new Set(['succeeded 1']),
  );
  await cluster.check();
  return lossesOf(ended);
}

scenario(
  'a single node recovers when its processes are terminated externally',
  { size: 1 },
  async (cluster, step) => {
    await step('modules run again after the supervisor is killed', async () => {
      const [node] = cluster.alive;
      const run = await HeldRun.begin(cluster, node!);
      const supervisors = markedProcesses(node!.mark).filter(({ command }) =>
        /supervisor\.[jt]s/.test(command),
      );
      assert.equal(supervisors.length, 1);
      signal(supervisors[0]!.pid, 'SIGKILL');
      assert.equal(await endsWell(cluster, run, node!), cluster.slots, 'as many as it executed');
    });

    await step('modules continue after a service manager stops and restarts the node', async () => {
      const [node] = cluster.alive;
      const run = await HeldRun.begin(cluster, node!);
      for (const { pid } of markedProcesses(node!.mark)) signal(pid, 'SIGTERM');
      assert.deepEqual(await node!.exited, { code: 0, signal: null });
      assert.equal(await endsWell(cluster, run, await cluster.launch(node!.name)), 0);
    });

    for (const name of ['SIGUSR1', 'SIGUSR2'] as const)
      await step(
        `modules continue after a batch system sends ${name} to all processes`,
        async () => {
          const [node] = cluster.alive;
          const run = await HeldRun.begin(cluster, node!);
          for (const { pid } of markedProcesses(node!.mark)) signal(pid, name);
          assert.deepEqual(await node!.exited, { code: 0, signal: null });
          assert.equal(await endsWell(cluster, run, await cluster.launch(node!.name)), 0);
        },
      );

    await step("running modules finish when the node's terminal is closed", async () => {
      const [node] = cluster.alive;
      const run = await HeldRun.begin(cluster, node!);
      for (let time = 0; time < 2; time++) node!.kill('SIGHUP');
      run.open();
      assert.deepEqual(await node!.exited, { code: 0, signal: null });
      assert.ok(node!.event('node-draining') !== undefined);
      await endsWell(cluster, run, await cluster.launch(node!.name));
      const held = run.executions().filter(({ module }) => module.startsWith('held'));
      assert.equal(held.length, cluster.slots, 'none of them began again');
    });
  },
);
