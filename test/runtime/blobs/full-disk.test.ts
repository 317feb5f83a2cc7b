import assert from 'node:assert/strict';
import test from 'node:test';
import type { Outcome } from '../../../src/core/cell/spec/types.ts';
import { spaceShortageOf } from '../../../src/ports/disk.ts';
import { blamingFullDisk } from '../../../src/runtime/blobs/full-disk.ts';
import { succeeded } from '../../core/cell/support/cells.ts';

const tail = 'Error writing trailer of a.mp4: No space left on device\n';
const truncated: Outcome = { ...succeeded(), tail, files: {} };
const failed: Outcome = {
  ...succeeded(),
  ok: false,
  tail,
  error: { code: 'MODULE_EXIT', message: 'exit code 1' },
};

test('requeues a command that reports a full disk while the blob store lacked space', () => {
  for (const outcome of [failed, truncated]) {
    const blamed = blamingFullDisk(outcome, true);
    assert.deepEqual(
      [blamed.ok, blamed.error?.code, blamed.tail, blamed.files],
      [false, 'NODE_EXHAUSTED', tail, undefined],
    );
    assert.equal(spaceShortageOf(blamed.error!.message), 'work');
  }
});

test('keeps the outcome unless both the command and the node have met a full disk', () => {
  for (const [outcome, wasDiskFull] of [
    [failed, false],
    [truncated, false],
    [{ ...failed, tail: 'Invalid data\n' }, true],
    [{ ...failed, error: { code: 'MODULE_TIMEOUT', message: 'timed out' } }, true],
    [{ ...succeeded(), tail }, true],
  ] as const)
    assert.equal(blamingFullDisk(outcome, wasDiskFull), outcome);
});
