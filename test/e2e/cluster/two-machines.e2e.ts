/** Tests that either of two nodes takes over when the other dies, and lets it rejoin. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { waitingFor, working } from '../support/pipelines.ts';
import { scenario } from '../support/scenario.ts';
import { until } from '../support/until.ts';

scenario(
  'a two-node cluster finishes a run after its leader dies',
  { size: 2 },
  async (cluster, step) => {
    const { ledger } = cluster;
    for (const round of ['first', 'second']) {
      await step(`the leader is killed for the ${round} time`, async () => {
        const gate = join(cluster.root, round);
        const gone = await cluster.leader();
        const [stays] = cluster.others(gone);
        assert.ok(stays);
        const runId = await cluster.submit(stays, {
          ledger,
          name: round,
          modules: {
            // On both, so that each has something to lose.
            here: { run: waitingFor(gate) },
            there: { run: waitingFor(gate) },
            mail: { run: working(0.1), needs: ['here', 'there'], effectful: true },
            last: { run: working(0.1), needs: ['here', 'there'] },
          },
        });
        await cluster.run(runId, 'both execute it', ({ modules }) => modules.claimed === 2, stays);
        await cluster.redundant();
        await cluster.kill(gone);
        await until('it takes over', async () => (await stays.status()).leader === stays.name);
        writeFileSync(gate, '');
        const run = await cluster.run(
          runId,
          'all is done but what only one may do',
          ({ modules }) => modules.succeeded === 3,
          stays,
        );
        assert.equal(run.moduleList.find(({ name }) => name === 'mail')?.phase, 'ready');
        const why = await stays.get<{ summary: string }>(
          `/api/v1/runs/${runId}/modules/mail/explain`,
        );
        assert.match(why.summary, new RegExp(`${gone.name}.*skein node vouch ${gone.name}`));

        await cluster.launch(gone.name);
        await cluster.ready();
        await until(
          'the vote has returned',
          async () => (await cluster.leader()).name === gone.name,
        );
        await cluster.final(runId, stays);
      });
    }
  },
);
