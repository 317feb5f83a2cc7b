import assert from 'node:assert/strict';
import test from 'node:test';
import { until } from '../../examples/demo/until.ts';

test('the demo shows the last error and its cause when it times out', async () => {
  const error = new Error('fetch failed', { cause: new Error('ECONNREFUSED') });
  await assert.rejects(
    until('three voters', () => Promise.reject(error), 0),
    /waiting for three voters; the last error was: fetch failed: ECONNREFUSED$/,
  );
});
