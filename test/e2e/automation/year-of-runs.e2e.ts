/** A monthly job beside a frequent one, on real nodes whose clocks move through a year. */
import assert from 'node:assert/strict';
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RunJson, RunSummaryJson } from '../../../src/http/views/runs.ts';
import { runCli } from '../support/cli.ts';
import { clockScript } from '../support/clock-script.ts';
import { WAIT_FOR_QUORUM } from '../support/cluster.ts';
import { scenario } from '../support/scenario.ts';
import type { TestNode } from '../support/test-node.ts';
import { until } from '../support/until.ts';

const DAY_MS = 86_400_000;

// The output is too long for the replicated state, so its first line exists only in a blob.
const MONTHLY = `
name: monthly
on: { schedule: "0 3 1 * *" }
modules:
  bill:
    run: |
      echo "bill of $SKEIN_SCHEDULED_TIME" | tee bill
      seq 20000
      [[ $SKEIN_SCHEDULED_TIME != *-06-01* ]]
    outputs: { bill: bill }
`;
const FREQUENT = `
name: frequent
on: { schedule: "30 * * * *", overlap: allow }
modules: { poll: { run: "true" } }
`;

async function runsOf(node: TestNode, name: string): Promise<RunSummaryJson[]> {
  const { runs } = await node.get<{ runs: RunSummaryJson[] }>(
    `/api/v1/runs?name=${name}&limit=100`,
  );
  return runs.filter(({ finishedAt }) => finishedAt !== null).toReversed();
}

scenario(
  'a monthly job keeps its twelve results and logs for a year',
  { env: WAIT_FOR_QUORUM },
  async (cluster, step) => {
    const path = (name: string): string => join(cluster.root, name);
    const cli = async (node: string, ...words: string[]): Promise<string> => {
      const result = await runCli(cluster, [...words, '--data-dir', cluster.dataDir(node)]);
      assert.equal(result.code, 0, result.stdout + result.stderr);
      return result.stdout + result.stderr;
    };
    const moveTo = (time: number): void => {
      writeFileSync(path('next'), String(time - Date.now()));
      renameSync(path('next'), path('ahead'));
    };
    const year = new Date().getUTCFullYear() + 2;
    const times = Array.from({ length: 12 }, (_, month) => Date.UTC(year, month, 1, 3));
    const dates = times.map((time) => new Date(time).toISOString().slice(0, 10));
    const artifactOf = async (node: TestNode, { runId }: RunSummaryJson): Promise<string> => {
      const { moduleList } = await node.get<RunJson>(`/api/v1/runs/${runId}`);
      return moduleList[0]!.files['bill']!.cid;
    };
    const assertYear = async (node: TestNode): Promise<void> => {
      const runs = await runsOf(node, 'monthly');
      assert.deepEqual(
        runs.map(({ phase, trigger }) => `${trigger?.time?.slice(0, 10)} ${phase}`),
        dates.map((date, month) => `${date} ${month === 5 ? 'failed' : 'succeeded'}`),
      );
      for (const [month, { runId }] of runs.entries()) {
        const { body } = await node.ask('GET', `/api/v1/runs/${runId}/modules/bill/log`);
        assert.match(String(body), new RegExp(`^bill of ${dates[month]}.*\n1\n[^]*\n20000\n`));
      }
      assert.equal(runs[0]!.kept?.reason, 'audit');
      const content = `/api/v1/blobs/${await artifactOf(node, runs[0]!)}/content`;
      assert.match(String((await node.ask('GET', content)).body), new RegExp(dates[0]!));
    };
    const untilReplicated = (node: TestNode): Promise<unknown> =>
      until('two copies of every file', async () => {
        const { replication } = await node.status();
        return replication?.checking === false && replication.singleCopyFiles === 0;
      });

    writeFileSync(path('clock.cjs'), clockScript(path('ahead')));
    moveTo(times[0]! - DAY_MS);
    const env = { NODE_OPTIONS: `--require=${path('clock.cjs')}` };
    const first = await cluster.launch('n0', { env });
    await cluster.ready();
    for (const [name, pipeline] of Object.entries({ MONTHLY, FREQUENT })) {
      writeFileSync(path(`${name}.yaml`), pipeline);
      await cli('n0', 'trigger', 'add', path(`${name}.yaml`));
    }

    await step('the runs and logs outlast the year, but only a kept artifact does', async () => {
      for (const [month, time] of times.entries()) {
        moveTo(time);
        await until(`run ${month + 1}`, async () => (await runsOf(first, 'monthly'))[month]);
        if (month === 0) {
          const { runId } = (await runsOf(first, 'monthly'))[0]!;
          assert.doesNotMatch(await cli('n0', 'runs', 'keep', runId, '--reason', 'audit'), /warn/);
        }
        for (let runs = 0; runs < 3; runs++)
          await first.ask('POST', '/api/v1/triggers/frequent:run', {});
        await until('an idle cluster', async () => {
          const { runs } = await first.get<{ runs: RunSummaryJson[] }>('/api/v1/runs');
          return runs.every(({ finishedAt }) => finishedAt !== null);
        });
      }
      moveTo(times[11]! + 20 * DAY_MS);
      await until('25 frequent runs', async () => (await runsOf(first, 'frequent')).length === 25);
      const expired = await artifactOf(first, (await runsOf(first, 'monthly'))[10]!);
      await until('an expired artifact', async () => {
        await first.ask('POST', '/api/v1/blobs:gc');
        return !JSON.stringify(await first.get('/api/v1/blobs')).includes(expired);
      });
      await assertYear(first);
    });

    await step('they survive the replacement of the node that ran them', async () => {
      for (const name of ['n1', 'n2']) await cluster.launch(name, { env });
      await cluster.ready();
      await untilReplicated(first);
      await cluster.kill(first);
      await assertYear(await cluster.leader());
    });

    await step('they survive a restore', async () => {
      // A new node cannot tell that the old artifacts have expired, and would expect n0 to have them.
      const remove = ['node', 'remove', 'n0', '--data-dir', cluster.dataDir('n1')];
      await until('the removal of n0', async () => (await runCli(cluster, remove)).code === 0);
      await cli('n1', 'backup', path('backup'));
      await cluster.kill(...cluster.alive);
      await cli('n3', 'restore', path('backup'));
      const restored = await cluster.launch('n3', { env, bootstrap: [] });
      await cluster.ready([restored]);
      await restored.ask('POST', '/api/v1/blobs:gc');
      await assertYear(restored);
    });

    await step('a kept run can be deleted only after its release', async () => {
      const [kept, other] = await runsOf(cluster.node('n3'), 'monthly');
      const { shortId } = kept!;
      assert.match(await cli('n3', 'runs', 'kept'), new RegExp(`${shortId} +monthly .* audit`));
      assert.match(await cli('n3', 'runs', 'view', shortId), /kept until released \(audit\)/);
      const refused = await runCli(cluster, [
        'runs',
        'rm',
        shortId,
        '--data-dir',
        cluster.dataDir('n3'),
      ]);
      assert.match(refused.stderr, /is kept[^]*skein runs release/);
      assert.match(await cli('n3', 'runs', 'release', shortId), /was released/);
      await cli('n3', 'runs', 'rm', shortId);
      assert.match(await cli('n3', 'runs', 'keep', other!.runId), /no online node has \d+ files?/);
      assert.match(await cli('n3', 'retention', 'set', '--age', '36h'), /36h\nKeep last: 25/);
    });
  },
);
