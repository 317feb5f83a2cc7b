import assert from 'node:assert/strict';
import test from 'node:test';
import { EXHAUSTED_MAX } from '../../../../src/core/cell/spec/limits.ts';
import { itemLimit } from '../../../../src/core/cell/streams/item-limit.ts';
import { isWindowFull } from '../../../../src/core/cell/streams/window.ts';
import { MIB, PUBLISHER, StreamingRun } from '../support/streaming-run.ts';

const GIB = 1024 * MIB;
const AMPLE = { capacityBytes: 1000 * GIB, resultBytes: GIB };

for (const [title, capacityBytes, resultBytes, recorded, expected] of [
  ['sets no limit on ample disks', 1000 * GIB, GIB, 0, 0],
  ['sets no limit before the size of a result is known', GIB, 0, 0, 0],
  ['sets no limit for small results, which the window bounds', GIB, 1000, 0, 0],
  ['leaves space for two copies of each open item', 10 * GIB, GIB, 0, 3],
  ['always allows one item', GIB, 5 * GIB, 0, 1],
  ['ignores a small change', 30 * GIB, GIB, 10, 10],
  ['follows a large change', 30 * GIB, GIB, 3, 9],
] as const)
  test(title, () => {
    const stream = new StreamingRun({ receiver: 'client', items: 2, slots: 4 });
    stream.cell.open('b');
    stream.stream(recorded);
    const space = { capacityBytes, resultBytes };
    assert.equal(itemLimit(stream.cell.state, stream.record, space), expected);
  });

test('counts running, proposed and undelivered items against the limit', () => {
  const stream = new StreamingRun({ receiver: 'client', items: 4, slots: 4 });
  const isFull = (proposed = 0) => isWindowFull(stream.cell.state, stream.record, proposed);
  stream.stream(2);
  stream.finish(0, MIB);
  assert.deepEqual([isFull(), isFull(1)], [false, true]);
  stream.start(1);
  assert.equal(isFull(), true);
  stream.confirm(0);
  assert.equal(isFull(), false);
});

test('runs items one at a time until an item that keeps filling disks has ended', () => {
  const stream = new StreamingRun({ receiver: 'client', items: 2, slots: 4 });
  const limit = () => itemLimit(stream.cell.state, stream.record, AMPLE);
  stream.exhaust(stream.first, EXHAUSTED_MAX - 2);
  assert.equal(limit(), 0);
  stream.exhaust(stream.first, 1);
  assert.equal(limit(), 1);
  stream.stream(1);
  stream.finish(0, MIB);
  assert.equal(limit(), 0);
});

test('begins a round for small results once they have reached the limit', () => {
  const stream = new StreamingRun({ receiver: 'publisher', items: 4, slots: 4 });
  stream.start(0);
  stream.finish(1, MIB);
  stream.stream(2);
  assert.equal(stream.cell.module(stream.run, PUBLISHER).phase, 'waiting');
  stream.stream(1);
  assert.equal(stream.cell.module(stream.run, PUBLISHER).phase, 'ready');
});
