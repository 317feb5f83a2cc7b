/** Clusters of releases before the last one are stopped, upgraded and started, with runs in progress. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { RunListJson } from '../../../src/http/views/run-lists.ts';
import { runCli } from '../support/cli.ts';
import { HeldRun } from '../support/held-run.ts';
import { readLedger } from '../support/ledger.ts';
import { released } from '../support/released.ts';
import { scenario } from '../support/scenario.ts';
import { until } from '../support/until.ts';
import { again, checkUpgraded, inTurn, raised, upgradeStopped } from '../support/upgrade.ts';

const level4 = { size: 3, ...released('97e97275') };
const level5 = { size: 3, ...released('e8a103da') };

for (const [commit, how] of [
  ['64ead81', 'killed'],
  ['9c162002', 'killed'],
  ['9c162002', 'stopped'],
] as const)
  scenario(
    `three nodes of release ${commit} that were ${how} finish their runs after the upgrade`,
    { size: 3, ...released(commit) },
    async (cluster) => {
      const run = await HeldRun.begin(cluster, cluster.node('n0'));
      await upgradeStopped(cluster, how);
      assert.equal((await run.end(cluster.node('n0'))).phase, 'succeeded');
      await raised(cluster);
      for (const { module } of again(readLedger(cluster.ledger)))
        assert.match(module, /^held/, 'only interrupted modules run again');
      await checkUpgraded(cluster);
    },
  );

scenario(
  'a run in progress survives an upgrade from release 97e97275',
  level4,
  async (cluster, step) => {
    const keys = join(dirname(cluster.ledger), 'keys');
    const keysSeen = (): string[] => readFileSync(keys, 'utf8').trim().split('\n');
    writeFileSync(keys, '');
    // Every attempt fails until the cluster has been upgraded, and the pause holds the next one back.
    const pay = {
      effectful: true,
      retry: { attempts: 100, backoff: '200ms', factor: 1 },
      run: `echo "$SKEIN_IDEMPOTENCY_KEY" >> '${keys}'; test -e '${keys}.paid'`,
    };
    const nodes = await inTurn(cluster);
    const runId = await cluster.submit(nodes[0]!, { ledger: cluster.ledger, modules: { pay } });
    await until('the first attempt', () => keysSeen()[0] !== '');
    await nodes[0]!.ask('POST', `/api/v1/runs/${runId}:pause`);
    await nodes[0]!.ask('POST', '/api/v1/queue:pause');

    await step("pauses and the run's idempotency key survive the upgrade", async () => {
      await upgradeStopped(cluster);
      await raised(cluster);
      const leader = await cluster.leader();
      assert.notEqual((await leader.status()).queuePaused, null);
      const attempts = keysSeen().length;
      writeFileSync(`${keys}.paid`, '');
      await leader.ask('POST', '/api/v1/queue:resume');
      await leader.ask('POST', `/api/v1/runs/${runId}:resume`);
      assert.equal((await cluster.final(runId)).phase, 'succeeded');
      assert.equal(keysSeen().length, attempts + 1);
      assert.equal(new Set(keysSeen()).size, 1);
      assert.ok(keysSeen()[0]!.startsWith(runId));
    });
  },
);

const MINUTE_MS = 60_000;

/** One item of `check` fails after it has set its name, and `publish` iterates over the names. */
const checkAndPublish = {
  check: {
    foreach: ['good', 'broken'],
    'continue-on-error': true,
    run: 'echo "name=${{ item }}" >> "$SKEIN_OUTPUT"; test "${{ item }}" = good',
  },
  publish: { needs: 'check', foreach: '${{ needs.check.outputs.name }}', run: 'true' },
};

scenario(
  'a run and a schedule survive an upgrade from release e8a103da',
  level5,
  async (cluster, step) => {
    const ticks = join(cluster.root, 'ticks');
    const times = (): number[] =>
      readFileSync(ticks, { encoding: 'utf8', flag: 'a+' })
        .split('\n')
        .slice(0, -1)
        .map(Date.parse);
    const tickAfter = async (since: number): Promise<void> => {
      await until(
        'the schedule fires',
        () => times().some((time) => time > since),
        1.5 * MINUTE_MS,
      );
    };
    const skein = (pipeline: object, ...args: string[]) => {
      const file = join(cluster.root, 'tick.json');
      writeFileSync(file, JSON.stringify(pipeline));
      const { dataDir, isOtherBuild } = cluster.alive[0]!;
      const program = isOtherBuild ? level5.program : undefined;
      return runCli(cluster, [...args, file, '--data-dir', dataDir], {}, program);
    };
    const published = async (runId: string) => {
      const { phase, moduleList } = await cluster.final(runId);
      return [phase, moduleList.find(({ name }) => name === 'publish')!.items];
    };
    const on = { schedule: '* * * * *', overlap: 'allow' };
    const tick = { effectful: true, run: `echo "\${{ trigger.time }}" >> '${ticks}'` };
    const added = await skein({ on, modules: { tick, ...checkAndPublish } }, 'trigger', 'add');
    assert.equal(added.code, 0, added.stderr);
    const { check, publish } = checkAndPublish;
    const gate = { needs: 'check', wait: 'approval' };
    const modules = { check, gate, publish: { ...publish, needs: ['check', 'gate'] } };
    const waiting = (await skein({ modules }, 'run', '--detach', '-o', 'name')).stdout.trim();
    const chosen = { on, modules: { check, publish: { ...publish, 'failed-values': 'include' } } };
    await tickAfter(0);
    const [firstTick] = (await cluster.node('n0').get<RunListJson>('/api/v1/runs?trigger=schedule'))
      .runs;
    await cluster.final(firstTick!.runId);
    await cluster.run(waiting, 'awaits its approval', ({ modules }) => modules.succeeded > 0);

    await step("the run in progress finishes with the old version's semantics", async () => {
      await upgradeStopped(cluster);
      const args = ['runs', 'approve', waiting, 'gate', '--data-dir', cluster.dataDir('n0')];
      const { code, stderr } = await runCli(cluster, args);
      assert.equal(code, 0, stderr);
      assert.deepEqual(await published(waiting), ['succeeded', 2]);
    });

    await step(
      'the schedule fires once per minute, and its latest run uses the new semantics',
      async () => {
        await tickAfter(Date.now());
        const leader = await cluster.leader();
        await leader.ask('POST', '/api/v1/triggers/tick:pause');
        const { runs } = await leader.get<RunListJson>('/api/v1/runs?trigger=schedule');
        assert.deepEqual(await published(runs[0]!.runId), ['succeeded', 1]);
        assert.deepEqual(await published(runs.at(-1)!.runId), ['succeeded', 2]);
        assert.deepEqual(
          times(),
          runs.map((_, minute) => times()[0]! + minute * MINUTE_MS),
        );
        assert.equal((await skein(chosen, 'run')).code, 0);
      },
    );
  },
);
