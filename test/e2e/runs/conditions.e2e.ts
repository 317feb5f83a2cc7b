/** Clean-up after a failure and after a cancel, with the leader killed in between. */
import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster } from '../support/cluster.ts';
import { readLedger } from '../support/ledger.ts';
import { waitingFor, working } from '../support/pipelines.ts';
import { scenario } from '../support/scenario.ts';

/** How often each module of the run began. */
function begun(cluster: Cluster, runId: string): Record<string, number> {
  const executions = readLedger(cluster.ledger).filter((one) => one.runId === runId);
  const byModule = Map.groupBy(executions, ({ module }) => module);
  return Object.fromEntries(Array.from(byModule, ([module, { length }]) => [module, length]));
}

scenario('clean-up', { size: 3 }, async (cluster, step) => {
  const { ledger } = cluster;

  await step('the leader is killed between a failure and its clean-up', async () => {
    const leader = await cluster.leader();
    const modules = {
      build: { run: `${working(0.05)}; echo machine=vm-7 >> "$SKEIN_OUTPUT"; exit 3` },
      deploy: { run: working(0.05), needs: ['build'] },
      // No machine has the label yet: that is the time between the two.
      tidy: {
        run: `${working(0.05)}; test "\${{ needs.build.outputs.machine }}" = vm-7`,
        needs: ['build', 'deploy'],
        if: "always() && needs.build.result == 'failure'",
        requires: { labels: ['broom'] },
      },
      mail: { run: working(0.05), needs: ['build'], if: 'success()' },
    };
    const runId = await cluster.submit(leader, { ledger, modules }, 'failed');
    await cluster.run(runId, 'has failed', (run) => run.modules.failed === 1);
    await cluster.kill(leader);
    await cluster.launch('n3', { args: ['--label', 'broom'] });
    const run = await cluster.final(runId);
    assert.deepEqual(
      run.moduleList.map(({ name, phase }) => `${name} ${phase}`),
      ['build failed', 'deploy skipped', 'tidy succeeded', 'mail skipped'],
    );
    assert.match(run.reason, /^build failed/);
    assert.deepEqual(begun(cluster, runId), { build: 1, tidy: 1 });
  });

  await step('the leader is killed while a cancelled run cleans up', async () => {
    // The new node takes the place of the dead voter first: two of three may not be dead.
    await cluster.ready();
    const leader = await cluster.leader();
    const gate = join(cluster.root, 'clean');
    const rented = join(cluster.root, 'rented');
    const modules = {
      long: { run: `echo machine=vm-8 >> "$SKEIN_OUTPUT"; touch ${rented}; ${working(600)}` },
      tidy: {
        run: `test "\${{ needs.long.outputs.machine }}" = vm-8; ${waitingFor(gate)}`,
        needs: ['long'],
        if: 'always()',
      },
    };
    const runId = await cluster.submit(leader, { ledger, modules }, 'cancelled');
    await cluster.run(runId, 'has begun', () => existsSync(rented));
    const { status } = await leader.ask('POST', `/api/v1/runs/${runId}:cancel`, {});
    assert.equal(status, 200);
    await cluster.run(runId, 'cleans up', ({ moduleList }) => moduleList[1]!.phase === 'running');
    await cluster.kill(leader);
    writeFileSync(gate, '');
    const run = await cluster.final(runId);
    assert.deepEqual(
      [run.phase, ...run.moduleList.map(({ phase }) => phase)],
      ['cancelled', 'cancelled', 'succeeded'],
    );
  });
});
