/** Tests the segments of a progress bar. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { noCounts } from '../../../src/web/run/run-model.ts';
import { sharesOf } from '../../../src/web/ui/progress-shares.ts';

test('the progress bar fills from the left, and one failure among thousands is visible', () => {
  const shares = sharesOf({ ...noCounts(), waiting: 3000, running: 12, failed: 1, done: 5000 });
  assert.deepEqual(
    shares.map(({ state }) => state),
    ['done', 'failed', 'running', 'waiting'],
  );
  assert.ok(shares.every(({ width }) => width >= 1));
  assert.equal(Math.round(shares.at(-1)!.x + shares.at(-1)!.width), 100);
  assert.deepEqual(sharesOf(noCounts()), []);
});
