/** Three nodes hold a million delayed jobs. `BACKLOG_JOBS` lowers that number, and omits the refusal. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { TaskListJson } from '../../src/http/views/queue.ts';
import { BACKLOG_JOBS_MAX } from '../../src/records/automation/trigger-limits.ts';
import { CALLS_AT_ONCE, forEachNumber } from '../e2e/support/backlog/many-calls.ts';
import type { Reminders } from '../e2e/support/backlog/reminders.ts';
import { stepsOf } from '../e2e/support/scenario.ts';
import { TEST_MS_MAX } from '../support/time-limits.ts';
import type { SoakCase } from './soak-case.ts';

const JOBS = Number(process.env['BACKLOG_JOBS'] ?? BACKLOG_JOBS_MAX);
const HEAP_GROWTH_BYTES_MAX = 500e6;
/** The keys and IDs of this many jobs are checked, evenly spread over all. */
const SAMPLE_JOBS = Math.ceil(JOBS / 20);
const INPUT_SAMPLE_JOBS = 200;
const REFUSAL = { code: 'REQUEST_INVALID', message: /^trigger remind started no run/ };

async function holdJobs(t: TestContext, reminders: Reminders, inputOf: (user: number) => string) {
  const { cluster } = reminders;
  const step = stepsOf(t);
  const emptyBytes = Math.min(...(await reminders.memory()).map(({ heapUsed }) => heapUsed));
  const ids: string[] = [];

  const checkHeap = async (): Promise<void> => {
    const growth = (await reminders.memory()).map(({ heapUsed }) => heapUsed - emptyBytes);
    const text = `the heaps have grown by ${growth.map((bytes) => Math.round(bytes / 1e6)).join(', ')} MB`;
    t.diagnostic(text);
    assert.ok(Math.max(...growth) <= HEAP_GROWTH_BYTES_MAX, text);
  };
  const forSample = (size: number, check: (user: number) => Promise<void>): Promise<void> =>
    forEachNumber(0, size, (n) => check(Math.round((n * (JOBS - 1)) / (size - 1))));
  const leadership = async (): Promise<unknown> => {
    const { leader, term } = await (await cluster.leader()).status();
    return { leader, term };
  };

  for (let tenths = 1; tenths <= 10; tenths++)
    await step(`accepts ${10 * tenths} %`, () =>
      forEachNumber(ids.length, Math.round((tenths * JOBS) / 10), async (user) => {
        ids[user] = (await reminders.remind(user)).id;
      }),
    );

  await step('every member holds the jobs in little memory', async () => {
    assert.equal(new Set(ids).size, JOBS);
    await reminders.untilAllHold(JOBS);
    await checkHeap();
  });

  await step('keys, IDs and inputs survive a restart of all nodes', async () => {
    t.diagnostic(`the restart took ${Math.round(await reminders.restart(JOBS))} ms`);
    await forSample(SAMPLE_JOBS, async (user) =>
      assert.equal((await reminders.remind(user)).id, ids[user]),
    );
    const leader = await cluster.leader();
    await forSample(INPUT_SAMPLE_JOBS, async (user) => {
      const { params } = await leader.get<{ params: unknown }>(`/api/v1/runs/${ids[user]}`);
      assert.deepEqual(params, { input: JSON.stringify(inputOf(user)) });
    });
    await reminders.untilAllHold(JOBS);
    await checkHeap();
  });

  // A fourth node alone would be a worker, which has no copy of the state.
  await step('two new members catch up without an election', async () => {
    const before = await leadership();
    for (const name of ['n3', 'n4']) await cluster.launch(name);
    await reminders.untilAllHold(JOBS);
    assert.deepEqual(await leadership(), before);
    await checkHeap();
  });

  let accepted = JOBS;
  const checkRefusal = async (): Promise<void> => {
    for (let user = JOBS; accepted === user; user += CALLS_AT_ONCE) {
      assert.ok(user < JOBS + 20_000, 'the backlog has no limit');
      await forEachNumber(user, user + CALLS_AT_ONCE, (next) => {
        const call = reminders.remind(next);
        return call.then(
          () => accepted++,
          () => assert.rejects(call, REFUSAL),
        );
      });
    }
    t.diagnostic(`${accepted} jobs were accepted`);
    await reminders.untilAllHold(accepted);
    const { warnings } = await (await cluster.leader()).get<TaskListJson>('/api/v1/queue/tasks');
    assert.ok(warnings.some(({ code }) => code === 'backlog-full'));
    assert.equal((await reminders.remind(0)).id, ids[0]);
    // The delay is long enough for the job to be stored.
    const other = await reminders.client.trigger('reset', 'later', { delay: '5s' });
    assert.equal(await (await reminders.client.trigger('reset', 'now')).result(), 'now');
    assert.equal(await other.result(), 'later');
  };
  if (JOBS === BACKLOG_JOBS_MAX)
    await step('the full backlog refuses this task, but not another', checkRefusal);

  await step('one command cancels the backlog', async () => {
    const count = accepted.toLocaleString('en-US');
    assert.match(await reminders.cli('queue cancel remind'), new RegExp(`^cancelled ${count} `));
    await reminders.untilAllHold(0);
  });
}

export const backlogCase: SoakCase = {
  name: 'million-jobs',
  what: 'three nodes hold a million delayed jobs through a restart of all of them',
  timeoutMs: 4 * TEST_MS_MAX,
  async body(t) {
    // This needs dist/, which the sweeps do not.
    const { Reminders, reminderInput } = await import('../e2e/support/backlog/reminders.ts');
    const reminders = new Reminders();
    try {
      await reminders.start();
      await holdJobs(t, reminders, reminderInput);
    } catch (error) {
      process.stderr.write(`${reminders.cluster.story()}\n`);
      throw error;
    } finally {
      await reminders.cluster.end();
    }
  },
};
