import assert from 'node:assert/strict';
import test from 'node:test';
import { EXHAUSTED_MAX } from '../../../../src/core/cell/spec/limits.ts';
import { itemLimit } from '../../../../src/core/cell/streams/item-limit.ts';
import { isWindowFull } from '../../../../src/core/cell/streams/window.ts';
import { MIB, NO_SPACE, PUBLISHER, StreamingRun } from '../support/streaming-run.ts';

function batch(): { stream: StreamingRun; limit: () => number } {
  const stream = new StreamingRun({ receiver: 'client', items: 4, slots: 4 });
  return { stream, limit: () => itemLimit(stream.cell.state, stream.record) };
}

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
  const { stream, limit } = batch();
  stream.exhaust(stream.first, EXHAUSTED_MAX - 2);
  assert.equal(limit(), 0);
  stream.exhaust(stream.first, 1);
  assert.equal(limit(), 1);
  stream.stream(1);
  const fence = stream.start(0);
  assert.equal(limit(), 1);
  stream.finish(0, MIB, fence);
  assert.equal(limit(), 0);
});

test('does not hold the other items back for one that lacks something other than space', () => {
  const { stream, limit } = batch();
  const error = { code: 'NODE_EXHAUSTED', message: 'too many open files' };
  stream.exhaust(stream.first, EXHAUSTED_MAX - 1, { ...NO_SPACE, error });
  assert.equal(limit(), 0);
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
