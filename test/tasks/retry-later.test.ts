/** `RetryLater` in `runLocally` and in the reducer. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { POSTPONED_OUTPUT } from '../../src/core/cell/spec/task-modules.ts';
import type { Outcome } from '../../src/core/cell/spec/types.ts';
import { triedNodes } from '../../src/core/plan/tried.ts';
import { defineTasks, RetryLater, runLocally } from '../../src/tasks/index.ts';
import { BacklogCell } from '../core/cell/support/backlog-cell.ts';
import { failed } from '../core/cell/support/cells.ts';
import { isWhole, successor } from '../core/cell/support/halves.ts';

const HOUR_MS = 3_600_000;
const task = defineTasks(import.meta.filename);

const postponed: Outcome = {
  ...failed(),
  error: { code: 'MODULE_THREW', message: 'later' },
  tail: 'asked',
  values: { [POSTPONED_OUTPUT]: HOUR_MS },
};

test('runLocally calls a postponed task again, in the same attempt', async () => {
  const attempts: number[] = [];
  const push = task('push', {
    retry: { attempts: 2, never: ['Error'] },
    fn(_, { attempt }) {
      if (attempts.push(attempt) < 4) throw new RetryLater(new Date(0));
      return 'stored';
    },
  });
  assert.equal(await runLocally(push), 'stored');
  assert.deepEqual(attempts, [1, 1, 1, 1]);
});

test('runLocally gives up on a task that is always postponed', async () => {
  const never = task('never', { fn: () => Promise.reject(new RetryLater('1h')) });
  await assert.rejects(runLocally(never), /asked to run again in 1h/);
});

test('refuses a delay that it cannot read', () => {
  for (const delay of ['nulls', '120', new Date(NaN)])
    assert.throws(() => new RetryLater(delay), /the delay of RetryLater must be/);
});

test('a postponed job uses no attempt, keeps its `unique` value and frees its mutex', () => {
  const cell = new BacklogCell();
  const limits = [{ key: 'ada', max: 1 }];
  const { run, runId } = cell.start({ unique: 'u', limits });
  for (let round = 0; round < 5; round++) {
    cell.finish(run, postponed);
    cell.finish(cell.start({ limits }).run);
    assert.equal(cell.start({ unique: 'u' }).runId, runId);
    cell.now += HOUR_MS - 1000;
    assert.equal(cell.claim(run, 0, cell.session), 0);
    cell.now += 1000;
  }
  const [module] = cell.state.runs.get(run)!.modules;
  assert.deepEqual([module!.attempt, module!.failures, triedNodes(module!).size], [1, 0, 0]);
  isWhole(cell);
  cell.finish(run);
  assert.equal(cell.phase(run), 'succeeded');
});

test('a merge keeps the time of a postponed job, whether or not both sides had it', () => {
  const cell = new BacklogCell();
  const shared = cell.start({ storeFrom: 100 });
  const other = cell.split(successor);
  other.apply({ type: 'rival', cell: cell.state.cellId as typeof successor, to: 'gone' });
  other.session = other.open('b');
  for (const { run } of [shared, other.start()]) other.finish(run, postponed);
  cell.mergeFrom(other);
  const waits = [...cell.state.live].map(({ modules }) => modules[0]!.notBefore - cell.now);
  assert.deepEqual(
    waits.map((ms) => Math.round(ms / HOUR_MS)),
    [1, 1],
  );
});
