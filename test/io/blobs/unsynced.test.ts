/**
 * A caller that waits for a small blob to become durable is notified promptly, even if the blob is
 * written again meanwhile.
 */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';
import type { Cid } from '../../../src/core/lib/ids.ts';
import { isSealed, UNSYNCED, wholeFile } from '../../../src/io/blobs/layout.ts';
import { UnsyncedBlobs } from '../../../src/io/blobs/unsynced.ts';

test(
  'a pending sync completes even if the blob is rewritten meanwhile',
  { timeout: 20_000 },
  async (t) => {
    const folder = mkdtempSync(join(tmpdir(), 'skein-unsynced-'));
    mkdirSync(join(folder, 'whole'));
    const cid = 'small' as Cid;
    const file = join(folder, wholeFile(cid));
    const write = (text: string): void => {
      writeFileSync(file, text);
      utimesSync(file, new Date(), UNSYNCED);
    };
    const folderSyncs = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const begun = Promise.withResolvers<void>();
    let syncs = 0;
    const unsynced = new UnsyncedBlobs(
      (name) => join(folder, name),
      () => {
        begun.resolve();
        return folderSyncs[syncs++]!.promise;
      },
    );
    t.after(() => (unsynced.close(), rmSync(folder, { recursive: true, force: true })));
    write('first');
    unsynced.add(cid);
    const durable = new Promise<Error | undefined>((resolve) => unsynced.sync(cid, resolve));
    await begun.promise;
    write('again');
    unsynced.add(cid);
    for (const { resolve } of folderSyncs) resolve();
    assert.equal(await durable, undefined);
    assert.deepEqual([syncs, unsynced.has(cid), isSealed(statSync(file))], [2, false, true]);
  },
);

test(
  'syncs large batches of blobs with one call, and small batches file by file',
  { timeout: 20_000 },
  async (t) => {
    const folder = mkdtempSync(join(tmpdir(), 'skein-unsynced-'));
    mkdirSync(join(folder, 'whole'));
    const cids = Array.from({ length: 150 }, (_, i) => `small${i}` as Cid);
    const write = (cid: Cid): void => {
      const file = join(folder, wholeFile(cid));
      writeFileSync(file, cid);
      utimesSync(file, new Date(), UNSYNCED);
    };
    let calls = 0;
    const unsynced = new UnsyncedBlobs(
      (name) => join(folder, name),
      () => Promise.resolve(),
      () => Promise.resolve(++calls > 0),
    );
    t.after(() => (unsynced.close(), rmSync(folder, { recursive: true, force: true })));
    for (const cid of cids) {
      write(cid);
      unsynced.add(cid);
    }
    await Promise.all(cids.map((cid) => new Promise((resolve) => unsynced.sync(cid, resolve))));
    assert.equal(calls, 1);
    assert.ok(cids.every((cid) => isSealed(statSync(join(folder, wholeFile(cid))))));
    unsynced.add(cids[0]!);
    await new Promise((resolve) => unsynced.sync(cids[0]!, resolve));
    assert.equal(calls, 1, 'a few are synced by themselves');
  },
);
