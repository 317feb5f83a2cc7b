import assert from 'node:assert/strict';
import test from 'node:test';
import { ItemWindow } from '../../../src/runtime/blobs/item-window.ts';

const GIB = 1024 ** 3;
const AMPLE = { slots: 2, capacityBytes: Infinity };

function windowOf(count: number, bytes: number, modules = 1): ItemWindow {
  return new ItemWindow(
    Array.from({ length: count }, (_, at) => ({
      module: at % modules,
      position: Math.floor(at / modules),
      bytes,
    })),
  );
}

test('the window holds three large items for each slot, and moves on with each delivery', () => {
  const window = windowOf(100, GIB);
  window.admit(AMPLE);
  assert.deepEqual(window.unsent, [0, 1, 2, 3, 4, 5]);
  window.deliver(3);
  window.admit(AMPLE);
  assert.deepEqual(window.unsent, [0, 1, 2, 4, 5, 6]);
});

test('the window holds more small items', () => {
  for (const [bytes, expected] of [
    [1024 ** 2, 64],
    [10, 1024],
  ] as const) {
    const window = windowOf(5000, bytes);
    window.admit(AMPLE);
    assert.equal(window.unsent.length, expected);
  }
});

test('the window takes half of the capacity, but at least one item', () => {
  for (const [capacityBytes, expected] of [
    [5 * GIB, 2],
    [0, 1],
  ] as const) {
    const window = windowOf(100, GIB);
    window.admit({ slots: 2, capacityBytes });
    assert.equal(window.unsent.length, expected);
  }
});

test('the window grows by one item when all of its items wait for others', () => {
  const limits = { slots: 2, capacityBytes: 4 * GIB };
  const window = windowOf(100, GIB);
  window.admit(limits);
  window.setStuck(new Set([0]));
  window.admit(limits);
  assert.equal(window.report()[0]!.end, 2);
  window.setStuck(new Set([0, 1]));
  window.admit(limits);
  assert.equal(window.report()[0]!.end, 3);
});

test('the report counts within each module, and goes back for files that were lost', () => {
  const window = windowOf(100, GIB, 2);
  window.admit(AMPLE);
  for (const at of [0, 1, 2, 4]) window.arrive(at);
  window.fail(3);
  assert.deepEqual(window.report(), [
    { module: 0, end: 3, arrived: 3, failed: [] },
    { module: 1, end: 3, arrived: 2, failed: [1] },
  ]);
  window.lose(1);
  assert.deepEqual(
    window.report().map(({ arrived }) => arrived),
    [1, 0],
  );
});

test('the window gives up its last items when the node has less space, but keeps one', () => {
  const window = windowOf(100, GIB);
  window.admit(AMPLE);
  for (const at of window.unsent) window.arrive(at);
  window.shrink({ slots: 2, capacityBytes: 6 * GIB });
  assert.deepEqual(window.report(), [{ module: 0, end: 3, arrived: 3, failed: [] }]);
  window.shrink({ slots: 2, capacityBytes: 0 });
  assert.equal(window.sentBytes, GIB);
  window.admit(AMPLE);
  assert.deepEqual(window.unsent, [1, 2, 3, 4, 5]);
});
