import assert from 'node:assert/strict';
import test from 'node:test';
import { trimOldest } from '../../../src/core/lib/collections/trim-oldest.ts';

test('trimming a collection deletes the oldest keys in batches and keeps the newest', () => {
  const keys = new Set();
  let trims = 0;
  for (let key = 1; key <= 1000; key += 1) {
    const { size } = keys.add(key);
    trimOldest(keys, 80);
    if (keys.size < size) trims += 1;
    assert.ok(keys.size <= 80 && keys.size >= Math.min(key, 70));
    assert.equal([...keys][0], key - keys.size + 1);
  }
  assert.equal(trims, Math.ceil((1000 - 80) / 11));
});
