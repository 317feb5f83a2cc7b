/** Short file lists share one file, and behave like any other blob. */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import type { Cid } from '../../../src/core/lib/ids.ts';
import { runToCompletion } from '../../../src/core/lib/slice.ts';
import { DirectoryBlobStore } from '../../../src/io/blobs/directory-store.ts';
import { promised } from '../../../src/io/blobs/file-operations.ts';
import { importBytes } from '../../../src/io/blobs/import-file.ts';
import { JOURNAL, LISTS, WHOLE } from '../../../src/io/blobs/layout.ts';
import { SLOT_BYTES } from '../../../src/io/blobs/list-table.ts';
import type { SealState } from '../../../src/ports/blobs.ts';
import { cidOf } from '../../../src/protocol/blobs/cid.ts';
import { encodeDetailsInSlices } from '../../../src/protocol/blobs/details-codec.ts';
import { encodeTree } from '../../../src/protocol/blobs/tree-codec.ts';
import { BlobJournal } from '../../../src/io/blobs/journal.ts';

const options = { skip: process.platform === 'win32' && 'Windows gives every blob a file' };

interface Blob {
  readonly cid: Cid;
  readonly bytes: Buffer;
}

function blobOf(bytes: Uint8Array): Blob {
  return { cid: cidOf('raw', hash('sha256', bytes, 'buffer')), bytes: Buffer.from(bytes) };
}

const content = blobOf(Buffer.from('content'));
const entry = { cid: content.cid, size: 7, executable: false };
const listOf = (path: string): Blob => blobOf(encodeTree([{ ...entry, path }]));
const [first, second] = [listOf('first'), listOf('second')];

class Bench {
  readonly folder = fs.mkdtempSync(join(tmpdir(), 'skein-lists-'));
  readonly table = join(this.folder, LISTS);
  store = this.#open();

  constructor(t: TestContext) {
    t.after(() => {
      this.store.close();
      fs.rmSync(this.folder, { recursive: true, force: true });
    });
  }

  #open(): DirectoryBlobStore {
    return new DirectoryBlobStore(this.folder);
  }

  restart(): void {
    this.store.close();
    this.store = this.#open();
  }

  async put(...blobs: readonly Blob[]): Promise<void> {
    await Promise.all(blobs.map(({ bytes }) => importBytes(this.store, bytes)));
  }

  files(): string[] {
    return fs.readdirSync(join(this.folder, WHOLE));
  }

  sealOf({ cid }: Blob): Promise<SealState> {
    return new Promise((resolve) => this.store.sealed(cid, resolve));
  }

  async assertHasOnly(...blobs: readonly Blob[]): Promise<void> {
    const listed = this.store.list().map(({ cid, size }) => `${cid} ${size}`);
    assert.deepEqual(listed.sort(), blobs.map(({ cid, bytes }) => `${cid} ${bytes.length}`).sort());
    for (const blob of blobs) {
      assert.equal(await this.sealOf(blob), 'whole');
      const read = await promised<Uint8Array>((done) => this.store.read(blob.cid, 0, 1000, done));
      assert.deepEqual(Buffer.from(read), blob.bytes);
    }
  }
}

test('an output with one file takes one file in the store', options, async (t) => {
  const bench = new Bench(t);
  const files = [{ ...entry, path: 'first', marks: { mode: 0o600, changedUs: 1 } }];
  const details = runToCompletion((slice) => encodeDetailsInSlices({ files, folders: [] }, slice));
  const blobs = [content, first, blobOf(details!.bytes)];
  await bench.put(...blobs);
  await bench.assertHasOnly(...blobs);
  bench.restart();
  await bench.assertHasOnly(...blobs);
  assert.deepEqual(bench.files(), [content.cid]);
});

test('lists on both sides of the size limit are stored whole', options, async (t) => {
  const bench = new Bench(t);
  const lists = Array.from({ length: 80 }, (_, i) => listOf('d/'.repeat(170) + 'f'.repeat(i + 1)));
  await bench.put(...lists);
  await bench.assertHasOnly(...lists);
  assert.ok(bench.files().length > 0 && bench.files().length < lists.length);
});

test('the journal restores the slots that a power loss destroys', options, async (t) => {
  const bench = new Bench(t);
  await bench.put(first, second);
  fs.truncateSync(bench.table, SLOT_BYTES / 2);
  bench.restart();
  await bench.assertHasOnly(first, second);
});

/** The store then syncs the files themselves. */
function breakJournal(t: TestContext): void {
  t.mock.method(BlobJournal.prototype, 'append', () => Promise.reject(new Error('EIO')));
}

test('if the journal fails, lists share one sync of the table', options, async (t) => {
  const bench = new Bench(t);
  const sync = t.mock.method(fs, 'fdatasync');
  breakJournal(t);
  await bench.put(first, second);
  assert.equal(sync.mock.callCount(), 1);
  await bench.put(listOf('third'));
  assert.equal(sync.mock.callCount(), 2);
});

test('a list whose sync fails is not confirmed, and gets a file next time', options, async (t) => {
  const bench = new Bench(t);
  breakJournal(t);
  const fail = (_fd: number, done: (error: Error) => void): void => done(new Error('EIO'));
  t.mock.method(fs, 'fdatasync', fail, { times: 1 });
  await assert.rejects(bench.put(first), { code: 'BLOB_STORE_FAILED' });
  assert.equal(await bench.sealOf(first), 'missing');
  await bench.put(first);
  assert.deepEqual(bench.files(), [first.cid]);
});

test('a list whose slot is lost before its sync is not confirmed', options, async (t) => {
  const bench = new Bench(t);
  await importBytes(bench.store, first.bytes, 'later');
  fs.truncateSync(bench.table, 0);
  await assert.rejects(
    promised((done) => bench.store.sync(first.cid, done)),
    /ENOENT/,
  );
  await bench.put(first);
  await bench.assertHasOnly(first);
});

test('a damaged slot costs only its own list, which can be stored again', options, async (t) => {
  const bench = new Bench(t);
  await bench.put(first, second);
  const bytes = fs.readFileSync(bench.table);
  bytes[bytes.indexOf('first')]! ^= 1;
  fs.writeFileSync(bench.table, bytes);
  assert.equal(await bench.sealOf(first), 'missing');
  await bench.assertHasOnly(second);
  await bench.put(first);
  await bench.assertHasOnly(first, second);
});

test('the lists of a deleted table are missing, and a new table is begun', options, async (t) => {
  const bench = new Bench(t);
  await bench.put(first);
  fs.rmSync(bench.table);
  assert.equal(await bench.sealOf(first), 'missing');
  await bench.put(second);
  fs.rmSync(join(bench.folder, JOURNAL), { recursive: true });
  bench.restart();
  await bench.assertHasOnly(second);
});

test('a list can be read by path, and its removal frees file and slot', options, async (t) => {
  const bench = new Bench(t);
  await bench.put(first);
  assert.deepEqual(fs.readFileSync(bench.store.pathOf(first.cid)), first.bytes);
  await bench.assertHasOnly(first);
  await promised((done) => bench.store.remove(first.cid, done));
  bench.restart();
  await bench.put(second);
  await bench.assertHasOnly(second);
  assert.equal(fs.statSync(bench.table).size, SLOT_BYTES);
});

test('a list keeps its pin and its last use over a restart', options, async (t) => {
  const bench = new Bench(t);
  await bench.put(first);
  bench.store.touch(first.cid, 12_345);
  await promised((done) => bench.store.pin(first.cid, true, done));
  bench.restart();
  assert.deepEqual(bench.store.list(), [
    { cid: first.cid, size: first.bytes.length, usedAt: 12_345, pinned: true },
  ]);
});

test('the empty list is read again from its file, without the thread pool', options, async (t) => {
  const bench = new Bench(t);
  const { cid, bytes } = blobOf(encodeTree([]));
  const file = bench.store.pathOf(cid);
  const read = async (): Promise<Buffer> =>
    Buffer.from(await promised<Uint8Array>((done) => bench.store.read(cid, 0, 100, done)));
  fs.writeFileSync(file, bytes);
  assert.deepEqual(await read(), bytes);
  const poolReads = t.mock.method(fs, 'read');
  fs.writeFileSync(file, 'damaged');
  assert.equal(String(await read()), 'damaged');
  assert.equal(poolReads.mock.callCount(), 0);
});
