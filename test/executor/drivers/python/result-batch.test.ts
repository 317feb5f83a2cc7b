/** When the supervisor reports the results of function calls. */
import assert from 'node:assert/strict';
import test, { type TestContext } from 'node:test';
import { HOLD_MS, ResultBatch } from '../../../../src/executor/drivers/function/result-batch.ts';

function calls(t: TestContext, ...ids: readonly number[]) {
  t.mock.timers.enable({ apis: ['setTimeout', 'Date'] });
  const batch = new ResultBatch(() => Date.now());
  const reported: number[] = [];
  for (const id of ids) batch.begin(id);
  return { batch, reported, end: (id: number) => batch.end(id, () => reported.push(id)) };
}

test('results of short Python calls are sent in one batch when the last call ends', (t) => {
  const { reported, end } = calls(t, 1, 2, 3);
  end(2);
  end(1);
  assert.deepEqual([...reported], []);
  end(3);
  assert.deepEqual(reported, [2, 1, 3]);
  t.mock.timers.tick(HOLD_MS);
  assert.deepEqual(reported, [2, 1, 3]);
});

test('a batched result is sent within the time limit, even if new calls keep arriving', (t) => {
  const { batch, reported, end } = calls(t, 1, 2);
  end(1);
  t.mock.timers.tick(HOLD_MS - 1);
  batch.begin(3);
  end(2);
  t.mock.timers.tick(1);
  assert.deepEqual(reported, [1, 2]);
});

test("fast and slow Python calls do not delay each other's results", (t) => {
  const { batch, reported, end } = calls(t, 1, 2);
  t.mock.timers.tick(HOLD_MS);
  batch.begin(3);
  end(3);
  assert.deepEqual([...reported], [3]);
  batch.begin(4);
  end(1);
  assert.deepEqual(reported, [3, 1]);
});
