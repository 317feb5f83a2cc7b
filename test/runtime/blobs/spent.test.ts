import assert from 'node:assert/strict';
import test from 'node:test';
import { isSpentCopy } from '../../../src/runtime/blobs/spent.ts';

test('a copy protects a delivered file only briefly, and only if it followed the delivery', () => {
  const spent = { at: 1000, held: [], isRetained: false };
  assert.equal(isSpentCopy(spent, 200, 1100), true);
  assert.equal(isSpentCopy(spent, 50, 1100), false);
  assert.equal(isSpentCopy(spent, 10_000, 12_000), true);
  assert.equal(isSpentCopy(undefined, 10_000, 12_000), false);
});
