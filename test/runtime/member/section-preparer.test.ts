/** Runs are encoded only when a capture needs them, and entries are applied meanwhile. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { runToCompletion } from '../../../src/core/lib/slice.ts';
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

function setUp() {
  const [fake, cell, image] = [new FakeContext(), new BacklogCell(), new CountingImage()];
  const preparer = new SectionPreparer(fake.context, image, () => cell.state);
  const finish = (count: number): void => {
    for (let job = 0; job < count; job++) cell.finish(cell.start().run);
  };
  const waitUntilCaughtUp = (): void => {
    for (let turn = 0; turn < 1000 && preparer.isCatchingUp; turn++) fake.pass(1);
    assert.equal(preparer.isCatchingUp, false);
  };
  return { cell, image, preparer, finish, waitUntilCaughtUp };
}

test('a capture waits until the finished runs are encoded, and the next one encodes only new runs', () => {
  const { image, preparer, finish, waitUntilCaughtUp } = setUp();
  const encodedBefore: number[] = [];
  for (const count of [300, 5]) {
    finish(count);
    preparer.catchUp(() => encodedBefore.push(image.encoded));
    waitUntilCaughtUp();
  }
  assert.deepEqual(encodedBefore, [300, 305]);
});

test('runs that finish during a pass are encoded too, and the snapshot equals a fresh one', () => {
  const { cell, image, preparer, finish, waitUntilCaughtUp } = setUp();
  finish(300);
  preparer.catchUp(() => undefined);
  assert.equal(preparer.isCatchingUp, true);
  finish(20);
  waitUntilCaughtUp();
  assert.equal(image.encoded, 320);
  assert.deepEqual(
    runToCompletion((slice) => image.encode(cell.state, slice)),
    runToCompletion((slice) => new SnapshotImage().encode(cell.state, slice)),
  );
});
