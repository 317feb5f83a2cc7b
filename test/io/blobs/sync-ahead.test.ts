/**
 * A growing file is synced periodically, one sync at a time, and sync errors are reported at the
 * end.
 */
import assert from 'node:assert/strict';
import fs, { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';
import { DirectoryBlobStore } from '../../../src/io/blobs/directory-store.ts';
import { hashBytes } from '../../../src/io/blobs/import-file.ts';
import { SyncAhead } from '../../../src/io/blobs/sync-ahead.ts';
import type { BlobDone } from '../../../src/ports/blobs.ts';

const MIB = 1024 * 1024;

test('a file is synced after every 8 MB written, with no overlapping syncs', () => {
  const begun: { readonly name: string; readonly done: BlobDone }[] = [];
  const ahead = new SyncAhead((name, done) => void begun.push({ name, done }));
  for (let i = 0; i < 3; i++) ahead.written('a', 4 * MIB);
  ahead.written('b', MIB);
  assert.deepEqual(
    begun.map(({ name }) => name),
    ['a'],
  );
  ahead.written('a', 4 * MIB);
  assert.equal(begun.length, 1);
  begun[0]!.done();
  ahead.written('a', MIB);
  assert.equal(begun.length, 2);
  begun[1]!.done();
  const last = ended(ahead, 'a');
  begun[2]!.done();
  assert.deepEqual([last.over, last.failure, begun.length], [true, undefined, 3]);
});

test('reports a background sync error once, when the file is complete', () => {
  let fails = true;
  const ahead = new SyncAhead((_name, done) => done(fails ? new Error('EIO') : undefined));
  ahead.written('a', 8 * MIB);
  fails = false;
  assert.equal(ended(ahead, 'a').failure?.message, 'EIO');
  assert.equal(ended(ahead, 'a').failure, undefined);
});

test('finishing a file waits for any background sync so that errors are not missed', () => {
  const begun: BlobDone[] = [];
  const ahead = new SyncAhead((_name, done) => void begun.push(done));
  ahead.written('a', 8 * MIB);
  const last = ended(ahead, 'a');
  begun[1]!();
  assert.equal(last.over, false);
  // The next file with the same name does not inherit the error.
  ahead.written('a', 1);
  const next = ended(ahead, 'a');
  begun[2]!();
  assert.deepEqual([next.over, next.failure], [true, undefined]);
  begun[0]!(new Error('EIO'));
  assert.deepEqual([last.over, last.failure?.message], [true, 'EIO']);
});

test('deletes a partial file whose last sync failed', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'skein-parts-'));
  const store = new DirectoryBlobStore(folder);
  t.after(() => (store.close(), rmSync(folder, { recursive: true, force: true })));
  const bytes = Buffer.from('half');
  const { cid } = await hashBytes(bytes);
  const asked = (begin: (done: BlobDone) => void): Promise<Error | undefined> =>
    new Promise((resolve) => begin(resolve));
  assert.equal(await asked((done) => store.writePart(cid, 0, bytes, done)), undefined);
  t.mock.method(fs, 'fdatasync', (_fd: number, done: fs.NoParamCallback) =>
    done(Object.assign(new Error('EIO'), { code: 'EIO' })),
  );
  assert.match(
    String(await asked((done) => store.finish(cid, bytes.length, undefined, done))),
    /EIO/,
  );
  assert.deepEqual(readdirSync(join(folder, 'parts')), []);
});

test('a new fetch does not find the chunks of a partial file that is being removed', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'skein-parts-'));
  const store = new DirectoryBlobStore(folder);
  t.after(() => (store.close(), rmSync(folder, { recursive: true, force: true })));
  const bytes = Buffer.from('half');
  const { cid } = await hashBytes(bytes);
  await new Promise((resolve) => store.writePart(cid, 0, bytes, resolve));
  store.dropPart(cid, () => undefined);
  const error = await new Promise((resolve) => store.readPart(cid, 0, bytes.length, resolve));
  assert.match(String(error), /ENOENT/);
});

interface Ended {
  over: boolean;
  failure: Error | undefined;
}

function ended(ahead: SyncAhead, name: string): Ended {
  const end: Ended = { over: false, failure: undefined };
  ahead.end(name, (failure) => Object.assign(end, { over: true, failure }));
  return end;
}
