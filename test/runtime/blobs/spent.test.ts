import assert from 'node:assert/strict';
import test from 'node:test';
import { isSpentCopy, mergeSpent, readSpent } from '../../../src/runtime/blobs/spent.ts';

test('a copy protects a delivered file only briefly, and only if it followed the delivery', () => {
  const spent = { at: 1000, held: [], isRetained: false };
  assert.equal(isSpentCopy(spent, 200, 1100), true);
  assert.equal(isSpentCopy(spent, 50, 1100), false);
  assert.equal(isSpentCopy(spent, 10_000, 12_000), true);
  assert.equal(isSpentCopy(undefined, 10_000, 12_000), false);
});

test('cancelling a run does not release a file that a successful run shares', () => {
  const succeeded = { live: false, tree: false };
  const spent = readSpent({ at: 1000, held: [], isRetained: true, isAbandoned: true })!;
  const cancelled = { ...succeeded, spent };
  assert.equal(mergeSpent(cancelled, succeeded), undefined);
  assert.equal(mergeSpent(succeeded, cancelled), undefined);
  assert.deepEqual(mergeSpent(cancelled, cancelled), spent);
});
