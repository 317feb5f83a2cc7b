/** Schedules on real nodes. The cases mostly wait for the clock, so they run at the same time. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { lanProblem } from '../../../sim/hosts/lan.ts';
import type { RunListJson } from '../../../src/http/views/run-lists.ts';
import type { TriggerJson } from '../../../src/features/triggers/http/trigger-views.ts';
import { play } from '../../hosts/support/world.ts';
import { TEST_MS_MAX } from '../../support/time-limits.ts';
import { runCli } from '../support/cli.ts';
import type { Cluster } from '../support/cluster.ts';
import { scenario } from '../support/scenario.ts';
import type { TestNode } from '../support/test-node.ts';
import { never, until } from '../support/until.ts';

const MINUTE_MS = 60_000;
/** How long a second run for the same time is given to appear. */
const QUIET_MS = 3000;

/** Registers a pipeline whose module appends its nominal time and its run's ID to the ledger. */
async function addTrigger(
  cluster: Cluster,
  node: TestNode,
  cron: string,
  effectful: boolean,
): Promise<TriggerJson> {
  const file = join(cluster.root, 'tick.json');
  const run = 'echo "${{ trigger.time }} $SKEIN_RUN_ID" >> "$LEDGER"';
  const on = { schedule: cron, overlap: 'allow' };
  const env = { LEDGER: cluster.ledger };
  writeFileSync(file, JSON.stringify({ on, env, modules: { note: { run, effectful } } }));
  const args = ['trigger', 'add', file, '-o', 'json', '--data-dir', node.dataDir];
  const { code, stdout, stderr } = await runCli(cluster, args);
  assert.equal(code, 0, stderr);
  return JSON.parse(stdout) as TriggerJson;
}

function ledgerOf({ ledger }: Cluster): string[] {
  return readFileSync(ledger, { encoding: 'utf8', flag: 'a+' }).split('\n').slice(0, -1);
}

async function runsOn(node: TestNode): Promise<RunListJson['runs']> {
  return (await node.get<RunListJson>('/api/v1/runs')).runs;
}

/** Waits for a time of day, because the schedules under test follow the real clock. */
function sleepUntil(time: number): Promise<void> {
  return sleep(Math.max(0, time - Date.now()));
}

function timeText(time: number): string {
  return new Date(time).toISOString().replace('.000', '');
}

describe('schedules', { concurrency: true }, () => {
  scenario(
    'a schedule fires exactly once per minute even if the leader is killed',
    { size: 3 },
    async (cluster) => {
      const { next } = await addTrigger(cluster, cluster.node('n0'), '* * * * *', false);
      const first = Date.parse(next[0]!);
      // The first leader dies just before it can fire, and the second while it fires.
      for (const killAt of [first - 100, first + MINUTE_MS + 10]) {
        await sleepUntil(killAt - 2000);
        const leader = await cluster.leader();
        await sleepUntil(killAt);
        await cluster.kill(leader);
        await cluster.leader();
        await cluster.launch(leader.name);
        await cluster.ready();
      }
      const node = await cluster.leader();
      await until('both minutes have run', async () => {
        const runs = await runsOn(node);
        return runs.filter(({ phase }) => phase === 'succeeded').length >= 2;
      });
      await sleep(QUIET_MS);
      await node.ask('POST', '/api/v1/triggers/tick:pause');
      const runs = await until('all runs have ended', async () => {
        const all = await runsOn(node);
        return all.every(({ phase }) => phase === 'succeeded') && all.toReversed();
      });
      // A module that was killed with its node runs again, but in the same run.
      assert.deepEqual(
        [...new Set(ledgerOf(cluster))].sort(),
        runs.map(({ runId }, minute) => `${timeText(first + minute * MINUTE_MS)} ${runId}`),
      );
      for (const { startedBy } of runs) assert.match(startedBy ?? '', /\btick\b/);
    },
  );

  test(
    'a scheduled effectful module runs once even if both sides of a partition fire the schedule',
    { skip: lanProblem(), timeout: TEST_MS_MAX },
    () =>
      play({
        name: 'schedule-apart',
        what: 'both sides of a partition reach the scheduled time',
        hosts: 2,
        profile: 'test',
        async body(world) {
          const { cluster } = world;
          const { leader, others } = await world.court();
          const standby = others[0]!;
          const due = new Date(Math.ceil((Date.now() + 20_000) / MINUTE_MS) * MINUTE_MS);
          await addTrigger(cluster, leader, `${due.getUTCMinutes()} * * * *`, true);
          await cluster.redundant();
          world.cut([leader], [standby]);
          await until('the standby takes over', () => standby.event('cell-succeeded'));
          await sleepUntil(due.getTime());
          for (const node of [leader, standby])
            await until(`${node.name} fires`, async () => (await runsOn(node)).length === 1);
          await sleep(QUIET_MS);
          await world.heal();
          for (const node of [leader, standby])
            await until(`${node.name} lists one run, which succeeded`, async () => {
              const runs = await runsOn(node);
              return runs.map(({ phase }) => phase).join() === 'succeeded';
            });
          await never('the module runs again', () => ledgerOf(cluster).length > 1, QUIET_MS);
          assert.deepEqual(
            ledgerOf(cluster).map((line) => line.split(' ')[0]),
            [timeText(due.getTime())],
          );
        },
      }),
  );
});
