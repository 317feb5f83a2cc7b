/** Tests the sort orders of a run's module list. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { ordered } from '../../../src/web/run/orders.ts';
import { runOf, submittedAt } from '../support/run.ts';

test('modules can be sorted by state, duration or start time', () => {
  const model = runOf([
    { name: 'waits' },
    { name: 'long', from: 10, to: 900 },
    { name: 'runs', phase: 'running', from: 500 },
    { name: 'failed', phase: 'failed', from: 600, to: 700 },
  ]);
  const names = (order: string): string =>
    ordered(model, [0, 1, 2, 3], order, submittedAt + 1000)
      .map((at) => model.names[at])
      .join(' ');
  assert.equal(names('state'), 'failed runs waits long');
  assert.equal(names('time'), 'long runs failed waits');
  assert.equal(names('start'), 'failed runs long waits');
  assert.equal(names('unknown'), 'waits long runs failed');
});

test('sorting in pipeline order puts items at the position of their foreach module', () => {
  const model = runOf([
    { name: 'test' },
    { name: 'publish' },
    { name: 'test[0]', itemOf: 'test' },
    { name: 'test[1]', itemOf: 'test' },
  ]);
  assert.deepEqual(ordered(model, [1, 2, 3], '', 0), [2, 3, 1]);
});
