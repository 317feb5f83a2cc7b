/** A small blob whose sync was confirmed survives a power loss, although its file was not synced. */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import fs from 'node:fs';
import { open, type FileHandle } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { promisify } from 'node:util';
import { systemError } from '../../support/system-errors.ts';
import type { Cid } from '../../../src/core/lib/ids.ts';
import { DirectoryBlobStore } from '../../../src/io/blobs/directory-store.ts';
import { executorFileStore } from '../../../src/executor/node/executor-file-store.ts';
import { BlobJournal, SEGMENT_BLOBS_MAX } from '../../../src/io/blobs/journal.ts';
import { isSealed, JOURNAL, UNSYNCED, WHOLE, wholeFile } from '../../../src/io/blobs/layout.ts';
import { cidOf } from '../../../src/protocol/blobs/cid.ts';

const options = { skip: process.platform === 'win32' && 'Windows syncs every blob itself' };

function blobOf(text: string): { readonly cid: Cid; readonly bytes: Buffer } {
  return { cid: cidOf('raw', hash('sha256', text, 'buffer')), bytes: Buffer.from(text) };
}

/** A store on a disk that remembers how much of the journal was synced. */
class Disk {
  readonly folder = fs.mkdtempSync(join(tmpdir(), 'skein-journal-'));
  store = this.#open();
  /** The number of journal syncs. */
  syncs = 0;
  /** If it is set, journal syncs fail with it. */
  failure: Error | undefined;
  readonly #syncedSizes = new Map<number, number>();

  static async of(t: TestContext): Promise<Disk> {
    const disk = new Disk();
    const probe = await open(import.meta.filename);
    await probe.close();
    t.mock.method(Object.getPrototypeOf(probe), 'datasync', async function (this: FileHandle) {
      const { ino, size } = await this.stat();
      if (disk.failure !== undefined) throw disk.failure;
      disk.syncs++;
      disk.#syncedSizes.set(ino, size);
    });
    t.after(() => (disk.store.close(), fs.rmSync(disk.folder, { recursive: true, force: true })));
    return disk;
  }

  async put(texts: readonly string[]): Promise<void> {
    const { store } = this;
    const blobs = texts.map(blobOf);
    await Promise.all(blobs.map((b) => promisify(store.write.bind(store))(b.cid, b.bytes)));
    await this.sync(texts);
  }

  async sync(texts: readonly string[]): Promise<void> {
    const { store } = this;
    await Promise.all(texts.map((text) => promisify(store.sync.bind(store))(blobOf(text).cid)));
  }

  files(directory: string): string[] {
    const path = join(this.folder, directory);
    return fs.readdirSync(path).map((name) => join(path, name));
  }

  /** Loses everything that was not synced: some files lose their name, and others their content. */
  cutPower(): void {
    for (const [at, file] of this.files(WHOLE).entries()) {
      const stats = fs.statSync(file);
      if (isSealed(stats)) continue;
      fs.rmSync(file);
      if (at % 2 === 1) continue;
      fs.writeFileSync(file, Buffer.alloc(stats.size));
      fs.utimesSync(file, UNSYNCED, UNSYNCED);
    }
    for (const file of this.files(JOURNAL))
      fs.truncateSync(file, this.#syncedSizes.get(fs.statSync(file).ino) ?? 0);
    this.restart();
  }

  restart(): void {
    this.store.close();
    this.store = this.#open();
  }

  #open(): DirectoryBlobStore {
    return new DirectoryBlobStore(this.folder);
  }

  has(text: string): boolean {
    const { cid } = blobOf(text);
    return (
      this.store.has(cid) && fs.readFileSync(this.store.fileOf(wholeFile(cid)), 'utf8') === text
    );
  }
}

const texts = ['', ...Array.from({ length: 20 }, (_, i) => `blob ${i} `.repeat(i * 50 + 1))];

test('one sync makes a group of blobs survive repeated power losses', options, async (t) => {
  const disk = await Disk.of(t);
  await disk.put(texts);
  assert.equal(disk.syncs, 1);
  disk.cutPower();
  await disk.put(['later']);
  disk.cutPower();
  assert.ok([...texts, 'later'].every((text) => disk.has(text)));
  assert.equal(disk.store.list().length, texts.length + 1);
});

test('a torn or corrupt record costs only its own blob', options, async (t) => {
  const disk = await Disk.of(t);
  for (const text of ['first', 'flipped', 'third', 'torn']) await disk.put([text]);
  const [segment] = disk.files(JOURNAL) as [string];
  const bytes = fs.readFileSync(segment);
  bytes[bytes.indexOf('flipped')]! ^= 1;
  fs.writeFileSync(segment, bytes.subarray(0, -1));
  for (const file of disk.files(WHOLE)) fs.rmSync(file);
  disk.restart();
  const cids = disk.store.list().map(({ cid }) => cid);
  assert.deepEqual(new Set(cids), new Set([blobOf('first').cid, blobOf('third').cid]));
});

test(
  'a removed blob stays removed after a restart, unless it was stored again',
  options,
  async (t) => {
    const disk = await Disk.of(t);
    await disk.put(['kept', 'removed', 'again']);
    const remove = promisify(disk.store.remove.bind(disk.store));
    for (const text of ['removed', 'again']) await remove(blobOf(text).cid);
    await disk.put(['again']);
    disk.cutPower();
    assert.deepEqual(
      ['kept', 'removed', 'again'].map((text) => disk.has(text)),
      [true, false, true],
    );
  },
);

test('blobs are synced themselves if the journal fails or is deleted', options, async (t) => {
  const disk = await Disk.of(t);
  disk.failure = systemError('ENOSPC');
  await disk.put(['full']);
  disk.failure = undefined;
  await disk.put(['journaled']);
  for (const file of disk.files(JOURNAL)) fs.rmSync(file);
  await disk.put(['deleted']);
  disk.cutPower();
  assert.deepEqual([disk.has('full'), disk.has('deleted')], [true, true]);
});

test(
  'the segments of an earlier process are deleted once their files are synced',
  options,
  async (t) => {
    const disk = await Disk.of(t);
    await disk.put(texts);
    const [old] = disk.files(JOURNAL) as [string];
    disk.restart();
    await disk.put(['later']);
    while (fs.existsSync(old)) await nextTurn();
    disk.cutPower();
    assert.ok(texts.every((text) => disk.store.isDurable(blobOf(text).cid) && disk.has(text)));
  },
);

test('the journal is full until the blobs of a closed segment are released', options, async (t) => {
  const { folder } = await Disk.of(t);
  const journal = new BlobJournal(join(folder, JOURNAL));
  const blobs = Array.from({ length: SEGMENT_BLOBS_MAX }, (_, i) => blobOf(String(i)));
  for (let segments = 0; !journal.isFull; segments++) {
    assert.ok(segments < 10);
    await journal.append(blobs);
  }
  journal.release(blobs.slice(1).map(({ cid }) => cid));
  await journal.erase(blobOf('unknown').cid);
  assert.deepEqual([journal.isFull, ...new Set(journal.overdue())], [true, blobs[0]!.cid]);
  journal.release([blobs[0]!.cid]);
  await journal.erase(blobOf('unknown').cid);
  assert.deepEqual([journal.isFull, fs.readdirSync(join(folder, JOURNAL))], [false, []]);
});

test(
  'small outputs are durable at once, or after a sync if they are deferred',
  options,
  async (t) => {
    const disk = await Disk.of(t);
    const store = executorFileStore(disk.store);
    const output = (text: string): string[] => {
      fs.writeFileSync(join(disk.folder, text), text);
      return [join(disk.folder, text)];
    };
    await store.takeFiles(output('log'));
    await store.takeBytes(Buffer.from('list'));
    await store.takeFiles([...output('synced'), ...output('unsynced')], 'later');
    await disk.sync(['synced']);
    assert.ok(!fs.existsSync(join(disk.folder, 'unsynced')));
    disk.cutPower();
    assert.deepEqual(
      ['log', 'list', 'synced'].map((text) => disk.has(text)),
      [true, true, true],
    );
    assert.equal(disk.syncs, 3);
  },
);
