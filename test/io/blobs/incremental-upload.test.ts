/** Repeated uploads read only changed files and send only blobs that the node lacks. */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import test, { type TestContext } from 'node:test';
import type { Cid } from '../../../src/core/lib/ids.ts';
import { marksOf } from '../../../src/core/cell/spec/files/files.ts';
import { hashBytes } from '../../../src/io/blobs/import-file.ts';
import { FileHashCache } from '../../../src/io/blobs/file-hash-cache.ts';
import { PACKED_BYTES_MAX } from '../../../src/io/blobs/pack.ts';
import { putKnown, type UploadTarget } from '../../../src/io/blobs/incremental-upload.ts';
import type { LocalFile } from '../../../src/pipeline/files/source/find-source.ts';

interface Bed {
  readonly folder: string;
  readonly has: Set<Cid>;
  /** Returns how many blobs were sent since the last call. */
  readonly sent: () => number;
  readonly put: (files: readonly LocalFile[]) => ReturnType<typeof putKnown>;
  readonly local: (name: string) => LocalFile;
}

function bed(t: TestContext): Bed {
  const folder = mkdtempSync(path.join(tmpdir(), 'skein-known-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const has = new Set<Cid>();
  let sent = 0;
  const take = async (bytes: Uint8Array): Promise<{ cid: Cid; size: number }> => {
    const named = await hashBytes(bytes);
    has.add(named.cid);
    sent += 1;
    return named;
  };
  const place: UploadTarget = {
    missing: (cids) => Promise.resolve(cids.filter((cid) => !has.has(cid))),
    putSmall: (files) => Promise.all(files.map(take)),
    putLarge: (file) => take(readFileSync(file)),
  };
  return {
    folder,
    has,
    sent: () => {
      const count = sent;
      sent = 0;
      return count;
    },
    put: async (files) =>
      putKnown(files, await FileHashCache.of(path.join(folder, 'cache'), folder), place, () => {}),
    local: (name) => {
      const file = path.join(folder, name);
      const stats = statSync(file, { bigint: true });
      return {
        file,
        path: name,
        size: Number(stats.size),
        executable: false,
        marks: marksOf(stats),
        modifiedMs: Number(stats.mtimeNs) / 1e6,
        changedMs: Number(stats.ctimeNs) / 1e6,
        inode: Number(stats.ino),
      };
    },
  };
}

test('an incremental upload does not reread unchanged files or upload files that the node already has [full]', async (t) => {
  const { folder, has, sent, put, local } = bed(t);
  writeFileSync(path.join(folder, 'small'), 'a');
  writeFileSync(path.join(folder, 'same'), 'a');
  writeFileSync(path.join(folder, 'large'), Buffer.alloc(PACKED_BYTES_MAX + 1));
  // Wait longer than the coarsest timestamp resolution of a file system.
  await pause(2200);
  const files = ['small', 'same', 'large'].map(local);
  const first = await put(files);
  assert.deepEqual([sent(), first.map((each) => each?.size)], [2, [1, 1, PACKED_BYTES_MAX + 1]]);
  for (const name of ['small', 'large']) rmSync(path.join(folder, name));
  assert.deepEqual(await put(files), first, 'nobody looked into them');
  assert.equal(sent(), 0);
  has.delete(first[1]!.cid);
  assert.deepEqual((await put([files[1]!]))[0], first[1]);
  assert.equal(sent(), 1, 'the node had lost it');
});

test('an incremental upload reads a changed file even if its modification time was restored [full]', async (t) => {
  const { folder, put, local } = bed(t);
  const file = path.join(folder, 'a');
  writeFileSync(file, 'a');
  utimesSync(file, 1, 1);
  // Wait longer than the coarsest timestamp resolution of a file system.
  await pause(2200);
  const [first] = await put([local('a')]);
  writeFileSync(file, 'b');
  utimesSync(file, 1, 1);
  const [second] = await put([local('a')]);
  assert.notEqual(second?.cid, first?.cid);
  writeFileSync(file, 'c');
  utimesSync(file, 1, 1);
  assert.notEqual((await put([local('a')]))[0]?.cid, second?.cid, 'nor is a quick change missed');
});

test('an incremental upload omits a deleted file', async (t) => {
  const { folder, put, local } = bed(t);
  writeFileSync(path.join(folder, 'a'), 'a');
  const file = local('a');
  rmSync(file.file);
  assert.deepEqual(await put([file]), []);
});
