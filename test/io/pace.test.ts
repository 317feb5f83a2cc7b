import assert from 'node:assert/strict';
import test from 'node:test';
import { TURN_MS_MAX } from '../../src/core/lib/slice.ts';
import { paced } from '../../src/io/pace.ts';

test('work that has taken long yields to the event loop, however few steps it has had', async (t) => {
  let now = 0;
  t.mock.method(performance, 'now', () => now);
  let hasYielded = false;
  setImmediate(() => (hasYielded = true));
  await paced(1);
  await paced(1);
  assert.equal(hasYielded, false);
  now += TURN_MS_MAX + 1;
  await paced(1);
  assert.equal(hasYielded, true);
});
