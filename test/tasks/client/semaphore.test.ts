import assert from 'node:assert/strict';
import test from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Semaphore } from '../../../src/tasks/client/semaphore.ts';

test('a lane does not wait for the burst of another, and the bound holds within each', async () => {
  const semaphore = new Semaphore(2);
  const gate = Promise.withResolvers<void>();
  const started: number[] = [];
  const burst = [0, 1, 2, 3, 4].map((n) =>
    semaphore.run(() => {
      started.push(n);
      return gate.promise;
    }, 'mail'),
  );
  const others = [0, 1, 2].map((n) => semaphore.run(async () => n, 'cancels'));
  await nextTurn();
  assert.deepEqual(await Promise.race([Promise.all(others), nextTurn()]), [0, 1, 2]);
  assert.deepEqual(started, [0, 1]);
  gate.resolve();
  await Promise.all(burst);
  assert.deepEqual(started, [0, 1, 2, 3, 4]);
});
