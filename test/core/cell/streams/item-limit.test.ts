import assert from 'node:assert/strict';
import test from 'node:test';
import { EXHAUSTED_MAX } from '../../../../src/core/cell/spec/limits.ts';
import { ItemLimit } from '../../../../src/core/cell/streams/item-limit.ts';
import { isWindowFull } from '../../../../src/core/cell/streams/window.ts';
import { MIB, NO_SPACE, PUBLISHER, StreamingRun } from '../support/streaming-run.ts';

const GIB = 1024 * MIB;

function batch(): { stream: StreamingRun; limitFor: (capacityBytes: number) => number } {
  const stream = new StreamingRun({ receiver: 'client', items: 4, slots: 4 });
  const limit = new ItemLimit();
  return { stream, limitFor: (bytes) => limit.choose(stream.cell.state, stream.record, bytes) };
}

for (const [title, capacityBytes, resultBytes, recorded, expected] of [
  ['sets no limit on ample disks', 1000 * GIB, GIB, 0, 0],
  ['sets no limit for small results, which the window bounds', GIB, 1000, 0, 0],
  ['leaves space for two copies of each open item', 10 * GIB, GIB, 0, 3],
  ['always allows one item', GIB, 5 * GIB, 0, 1],
  ['ignores a small change', 30 * GIB, GIB, 10, 10],
  ['follows a large change', 30 * GIB, GIB, 3, 9],
  ['keeps the limit until the size of a result is known', GIB, 0, 3, 3],
  ['keeps the limit until every node has reported its space', Infinity, GIB, 3, 3],
] as const)
  test(title, () => {
    const { stream, limitFor } = batch();
    stream.finish(0, resultBytes);
    stream.cell.open('b');
    stream.stream(recorded);
    assert.equal(limitFor(capacityBytes), expected);
  });

test('a new leader keeps a limit of 1 until an item has ended without files', () => {
  const { stream, limitFor } = batch();
  stream.stream(1);
  const fence = stream.start(0);
  assert.equal(limitFor(GIB), 1);
  stream.finish(0, 0, fence);
  assert.equal(limitFor(GIB), 0);
});

test('one small result does not lift the limit, and one large result lowers it', () => {
  const { stream, limitFor } = batch();
  const limits = [GIB, 1000, 3 * GIB].map((size, item) => {
    stream.finish(item, size);
    const limit = limitFor(5 * GIB);
    stream.confirm(item);
    return limit;
  });
  assert.deepEqual(limits, [3, 3, 1]);
});

test('counts running, proposed and undelivered items against the limit', () => {
  const { stream } = batch();
  const isFull = (claims = 0, starts = 0) =>
    isWindowFull(stream.cell.state, stream.record, { claims, starts });
  stream.stream(2);
  stream.finish(0, MIB);
  assert.deepEqual([isFull(), isFull(1, 1)], [false, true]);
  stream.start(1);
  assert.equal(isFull(), true);
  assert.equal(isFull(-1), true, 'a proposed result still takes its space');
  stream.confirm(0);
  assert.equal(isFull(), false);
});

test('runs items one at a time until an item that keeps filling disks has ended', () => {
  const { stream, limitFor } = batch();
  stream.exhaust(stream.first, EXHAUSTED_MAX - 2);
  assert.equal(limitFor(GIB), 0);
  stream.exhaust(stream.first, 1);
  assert.equal(limitFor(GIB), 1);
  stream.stream(1);
  const fence = stream.start(0);
  assert.equal(limitFor(GIB), 1);
  stream.finish(0, MIB, fence);
  assert.equal(limitFor(GIB), 0);
});

test('does not hold the other items back for one that lacks something other than space', () => {
  const { stream, limitFor } = batch();
  const error = { code: 'NODE_EXHAUSTED', message: 'too many open files' };
  stream.exhaust(stream.first, EXHAUSTED_MAX - 1, { ...NO_SPACE, error });
  assert.equal(limitFor(GIB), 0);
});

for (const size of [MIB, 0])
  test(`begins a round for results of ${size} bytes once they have reached the limit`, () => {
    const stream = new StreamingRun({ receiver: 'publisher', items: 4, slots: 4 });
    stream.start(0);
    stream.finish(1, size);
    stream.stream(2);
    assert.equal(stream.cell.module(stream.run, PUBLISHER).phase, 'waiting');
    stream.stream(1);
    assert.equal(stream.cell.module(stream.run, PUBLISHER).phase, 'ready');
  });
