/** Runs are encoded in the background, but not during a burst, unless a capture needs them. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { CellEvent } from '../../../src/core/cell/spec/types.ts';
import { SectionPreparer } from '../../../src/runtime/member/section-preparer.ts';
import { SnapshotImage } from '../../../src/runtime/member/snapshot-image.ts';
import { BacklogCell } from '../../core/cell/support/backlog-cell.ts';
import { FakeContext } from '../fake-context.ts';

class CountingImage extends SnapshotImage {
  encoded = 0;

  override *prepare(...given: Parameters<SnapshotImage['prepare']>): Generator<undefined, number> {
    const count = yield* super.prepare(...given);
    this.encoded += count;
    return count;
  }
}

function finishJobs(count: number) {
  const [fake, cell, image] = [new FakeContext(), new BacklogCell(), new CountingImage()];
  const preparer = new SectionPreparer(fake.context, image, () => cell.state);
  for (let job = 0; job < count; job++) {
    cell.finish(cell.start().run);
    preparer.changed([{ type: 'runFinal' } as CellEvent]);
  }
  const pass = (seconds: number): void => {
    for (let step = 0; step < 10 * seconds; step++) fake.pass(100);
  };
  pass(2);
  return { image, preparer, pass };
}

test('a few finished runs are encoded at once, and a capture does not wait', () => {
  const { image, preparer } = finishJobs(10);
  let isReady = false;
  preparer.catchUp(() => (isReady = true));
  assert.deepEqual([image.encoded, isReady], [10, true]);
});

test('the runs of a burst are encoded once it has ended', () => {
  const { image, preparer, pass } = finishJobs(60);
  assert.deepEqual([image.encoded, preparer.isBehind], [0, true]);
  pass(10);
  assert.deepEqual([image.encoded, preparer.isBehind], [60, false]);
});

test('a capture during a burst waits until its runs are encoded', () => {
  const { image, preparer, pass } = finishJobs(60);
  let encodedBefore = 0;
  preparer.catchUp(() => (encodedBefore = image.encoded));
  pass(1);
  assert.equal(encodedBefore, 60);
});
