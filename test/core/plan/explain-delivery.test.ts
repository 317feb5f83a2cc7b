/** Tests the explanations of a streaming run whose items wait for the receiver of their results. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { Explainer } from '../../../src/core/plan/explain/explain.ts';
import {
  MIB,
  PUBLISHER,
  StreamingRun,
  type StreamingSetup,
} from '../cell/support/streaming-run.ts';

/** Returns a run on one slot, whose first item has ended and whose second item is ready. */
function afterFirstItem(receiver: StreamingSetup['receiver'], resultBytes: number): StreamingRun {
  const stream = new StreamingRun({ receiver, items: 2, slots: 1 });
  stream.finish(0, resultBytes);
  stream.stream();
  return stream;
}

function deliveryTexts({ cell, run, first }: StreamingRun, index = first + 1): string[] {
  const { reasons } = new Explainer(cell.state, { now: cell.now }).module(cell.module(run, index));
  return reasons.filter(({ code }) => code === 'delivery').map(({ text }) => text);
}

test('explains that an item waits until `skein exec` has saved earlier results', () => {
  const stream = afterFirstItem('client', 20 * MIB);
  assert.deepEqual(deliveryTexts(stream), [
    'waiting for `skein exec` to save the results of 1 item (20 MiB)',
  ]);
  stream.confirm(0);
  assert.deepEqual(deliveryTexts(stream), []);
});

test('does not report a wait for the receiver while the unsaved results are small', () => {
  assert.deepEqual(deliveryTexts(afterFirstItem('client', MIB)), []);
});

test('explains that an item waits until earlier results are published', () => {
  assert.deepEqual(deliveryTexts(afterFirstItem('publisher', 20 * MIB)), [
    'waiting for the results of 1 item (20 MiB) to be published to share:nas/films',
  ]);
});

test('explains that a publisher and its items wait for space on a full share', () => {
  const stream = afterFirstItem('publisher', 20 * MIB);
  stream.publish([], true);
  stream.stream();
  for (const index of [PUBLISHER, stream.first + 1])
    assert.deepEqual(deliveryTexts(stream, index), [
      'waiting for space on share:nas/films, which is full',
    ]);
});

test('explains that an item waits beside a free slot because the nodes lack space', () => {
  const stream = new StreamingRun({ receiver: 'client', items: 2, slots: 2 });
  stream.start(0);
  stream.stream(1);
  assert.deepEqual(deliveryTexts(stream), [
    'waiting for disk space, which limits this run to 1 item at a time',
  ]);
});
