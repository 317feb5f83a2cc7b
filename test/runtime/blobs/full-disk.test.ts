import assert from 'node:assert/strict';
import test from 'node:test';
import type { Outcome } from '../../../src/core/cell/spec/types.ts';
import { spaceShortageOf } from '../../../src/ports/disk.ts';
import { ITEM_STAMP } from '../../../src/core/lib/paths/exec-item.ts';
import {
  blamingFullDisk,
  distrustingFiles,
  STORE_WAS_FULL,
} from '../../../src/runtime/blobs/full-disk.ts';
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

const film = { kind: 'file', cid: 'b', name: 'a.mp4', size: 1, count: 1 };
const silent = { ...succeeded(), files: { film } } as unknown as Outcome;

test('requeues a silent success whose files were written on a full disk, and counts that', () => {
  const { ok, error, files, tail: log } = distrustingFiles(silent, STORE_WAS_FULL, false);
  assert.deepEqual([ok, error?.code, files], [false, 'NODE_EXHAUSTED', undefined]);
  assert.equal(spaceShortageOf(error!.message), 'work');
  assert.notEqual(log, '');
});

test('fails without a retry if the module is effectful, or has edited its item on a share', () => {
  const edited = { ...silent, values: { [ITEM_STAMP]: 'c' } };
  for (const [outcome, isEffectful] of [
    [silent, true],
    [edited, false],
  ] as const) {
    const { ok, files, error, isFinal } = distrustingFiles(outcome, STORE_WAS_FULL, isEffectful);
    assert.deepEqual(
      [ok, files, error?.code, isFinal],
      [false, undefined, 'MODULE_DISK_FULL', true],
    );
  }
});

test('lets a success stand if it has no files, or the disk was not full', () => {
  const empty = {
    ...silent,
    files: { film: { ...film, kind: 'tree', count: 0 } },
  } as unknown as Outcome;
  for (const outcome of [succeeded(), empty])
    assert.equal(distrustingFiles(outcome, STORE_WAS_FULL, false), outcome);
  assert.equal(distrustingFiles(silent, '', false), silent);
});
