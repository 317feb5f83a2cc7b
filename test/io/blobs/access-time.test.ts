/** Recording the use of a blob never hides a write to its file. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';
import { canOmitTime, setAccessTime } from '../../../src/io/blobs/access-time.ts';
import { isSealed, SEAL } from '../../../src/io/blobs/layout.ts';

const USED_AT = new Date('2020-01-01');

function sealedFile(t: test.TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), 'skein-access-time-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'blob');
  writeFileSync(file, 'stored');
  utimesSync(file, SEAL, SEAL);
  return file;
}

test("updating a blob's access time does not mark it as modified", async (t) => {
  const file = sealedFile(t);
  await setAccessTime(file, USED_AT);
  const stats = statSync(file);
  assert.deepEqual([stats.atime, isSealed(stats)], [USED_AT, true]);
});

test(
  'a write to a blob is detected even while its access time is being updated',
  { skip: !canOmitTime && 'needs Node.js 24, which can set the access time alone' },
  async (t) => {
    const file = sealedFile(t);
    const touched = setAccessTime(file, USED_AT);
    // The first system call finishes on another thread while this one is blocked.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
    writeFileSync(file, 'edited');
    await touched;
    assert.equal(isSealed(statSync(file)), false);
  },
);
