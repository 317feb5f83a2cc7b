import assert from 'node:assert/strict';
import test from 'node:test';
import { ItemSizes } from '../../../src/runtime/worker/item-sizes.ts';

const film = (bytes: number) => ({ copiedBytes: bytes, ownBytes: bytes, guessedBytes: bytes });

test("expects a result of the input's size at first, and then the largest so far", () => {
  const sizes = new ItemSizes();
  assert.equal(sizes.needOf(film(100)), 200);
  sizes.finished(film(100), 30);
  sizes.finished(film(100), 10);
  assert.equal(sizes.needOf(film(100)), 130);
  assert.deepEqual(sizes.mean, { copiedBytes: 100, resultBytes: 20 });
});

test('expects more from a larger input, but not without bounds', () => {
  const sizes = new ItemSizes();
  sizes.finished(film(100), 30);
  assert.equal(sizes.needOf(film(1000)), 1300);
  sizes.finished(film(1), 5000);
  assert.equal(sizes.needOf(film(1000)), 6000);
});

test('counts scratch files that an item was seen to write', () => {
  const sizes = new ItemSizes();
  sizes.finished(film(100), 10, 700);
  assert.equal(sizes.needOf(film(100)), 700);
});

test('forgets a runaway that has filled the disk as other items succeed', () => {
  const sizes = new ItemSizes();
  sizes.filledDisk(film(100), 1700);
  assert.equal(sizes.needOf(film(100)), 1700);
  for (let items = 0; items < 8; items++) sizes.finished(film(100), 10);
  assert.equal(sizes.needOf(film(100)), 110);
});
