/** Local files pass by path between the command line and a real store, and for nobody else. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import fsPromises from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, test, type TestContext } from 'node:test';
import { isOnLocalDisk } from '../../../../src/client/submission/by-path.ts';
import { Client } from '../../../../src/client/client.ts';
import { remoteBlobStore } from '../../../../src/client/submission/remote-blobs.ts';
import { RunUpload } from '../../../../src/cli/client/submission/run-upload.ts';
import { saveBlob } from '../../../../src/client/download/save-blob.ts';
import { FileSaver } from '../../../../src/client/download/save-file.ts';
import { processIo } from '../../../../src/cli/io.ts';
import { UploadMeter } from '../../../../src/cli/output/upload-meter.ts';
import type { Cid } from '../../../../src/core/lib/ids.ts';
import { SkeinError } from '../../../../src/errors.ts';
import { listenHttp } from '../../../../src/http/server/listen.ts';
import { fileVersion } from '../../../../src/io/blobs/by-path/import-request.ts';
import { StoredFile } from '../../../../src/io/blobs/by-path/stored-file.ts';
import { HashedFiles } from '../../../../src/io/blobs/hashed-files.ts';
import { hashBytes } from '../../../../src/io/blobs/import-file.ts';
import { NEW, SEAL, wholeFile } from '../../../../src/io/blobs/layout.ts';
import { PACKED_BYTES_MAX } from '../../../../src/io/blobs/pack.ts';
import { SMALL_BYTES_MAX } from '../../../../src/io/blobs/small-io.ts';
import { Uploads } from '../../../../src/io/blobs/uploads.ts';
import type { LocalFile } from '../../../../src/pipeline/files/source/find-source.ts';
import { BLOB_CHUNK_BYTES } from '../../../../src/protocol/limits.ts';
import type { HousekeeperInit } from '../../../../src/runtime/blobs/housekeeper.ts';
import { FakeNode, fakeSpec } from '../../../support/fake-node.ts';
import { testBlobs } from '../../../support/node-blobs.ts';

const SIZE = PACKED_BYTES_MAX + 1;
const ID = 'a'.repeat(32);
const TOKEN = 'the-token-of-the-node';
const NOBODY = 65_534;
const linuxOnly = { skip: !isOnLocalDisk(tmpdir()) && 'needs a local file system of Linux' };
const rootOnly = { skip: process.geteuid?.() !== 0 && 'only root can give a file to another user' };

async function setUp(t: TestContext, limits: Partial<HousekeeperInit> = {}) {
  const dataDir = fs.mkdtempSync(path.join(tmpdir(), 'skein-paths-'));
  const socketPath = path.join(dataDir, 'node.sock');
  const { store, node } = testBlobs(path.join(dataDir, 'blobs'), limits);
  const listener = await listenHttp({
    api: new FakeNode(),
    blobs: node,
    observer: { notify: () => undefined },
    compile: () => fakeSpec(),
    version: '0',
    token: TOKEN,
    host: '127.0.0.1',
    port: { port: 0, fixed: true },
    socket: { path: socketPath },
  });
  t.after(async () => {
    await listener.close();
    store.close();
    fs.rmSync(dataDir, { recursive: true });
  });
  const client = new Client({ endpoints: () => [{ shown: 'socket', socketPath, dataDir }] });
  const remote = remoteBlobStore(client, new UploadMeter({ ...processIo(false), now: () => 0 }));
  const uploads = [t.mock.method(remote, 'upload'), t.mock.method(remote, 'uploadFile')];
  const target = path.join(dataDir, 'saved');
  let count = 0;
  return {
    dataDir,
    store,
    node,
    client,
    remote,
    target,
    overTcp: new Client({
      endpoints: () => [{ shown: 'tcp', url: new URL(listener.url), token: TOKEN }],
    }),
    place: new Uploads(remote, path.join(dataDir, 'cache')),
    uploads: () => uploads.reduce((sum, { mock }) => sum + mock.callCount(), 0),
    storedFile: (cid: Cid) => store.fileOf(wholeFile(cid)),
    leftovers: () => fs.readdirSync(store.fileOf(NEW)),
    write(bytes: Uint8Array = randomBytes(SIZE)): string {
      const file = path.join(dataDir, `file-${count++}`);
      fs.writeFileSync(file, bytes);
      return file;
    },
    /** Writes the request with `ID`, and returns its path. */
    request(...files: string[]): string {
      const requested = files.map((file) => {
        const stats = fs.statSync(file, { bigint: true });
        return { file, size: Number(stats.size), version: fileVersion(stats) };
      });
      const list = store.fileOf(path.join(NEW, `request-${ID}`));
      fs.rmSync(list, { force: true });
      fs.writeFileSync(list, JSON.stringify(requested), { mode: 0o600 });
      return list;
    },
    save(cid: Cid, age: 'fresh' | 'old'): Promise<void> {
      Object.assign(client, { createdAt: age === 'fresh' ? 0 : Infinity });
      const saver = new FileSaver(t.signal);
      return saveBlob({ client, saver, cid, target, marks: { mode: 0o700 }, say: () => undefined });
    },
  };
}

async function send(client: Client, body: object = { id: ID }): Promise<unknown> {
  const pieces = await (await client.download('/api/v1/blobs:import', { body })).toArray();
  return JSON.parse(pieces.join('').trim().split('\n').at(-1)!).blobs;
}

function blobsOf(files: readonly string[]): Promise<unknown[]> {
  return Promise.all(files.map((file) => hashBytes(fs.readFileSync(file))));
}

function overwriteStart(file: string): void {
  fs.chmodSync(file, 0o600);
  fs.writeFileSync(file, randomBytes(16), { flag: 'r+' });
}

/** Makes the outcome of a clone independent of the file system on which the tests run. */
function mockClones(t: TestContext, isSupported: boolean): void {
  const { mock } = t.mock.method(fsPromises, 'copyFile', async (from: string, to: string) => {
    if (!isSupported) throw new Error('ENOTSUP');
    fs.copyFileSync(from, to);
  });
  syncBuiltinESMExports();
  t.after(() => {
    mock.restore();
    syncBuiltinESMExports();
  });
}

describe('inputs', linuxOnly, () => {
  for (const clones of [false, true])
    test(`${clones ? 'cloned' : 'copied'} files get the CIDs of an upload, and are stored once [full]`, async (t) => {
      mockClones(t, clones);
      const bed = await setUp(t);
      const sizes = [0, SIZE, 7, BLOB_CHUNK_BYTES, BLOB_CHUNK_BYTES + 1];
      fs.symlinkSync(bed.write(), bed.target);
      const files = [bed.target, ...sizes.map((size) => bed.write(randomBytes(size)))];
      const blobs = await bed.place.putFiles(files);
      assert.deepEqual(blobs, await blobsOf(files));
      const inodes = (): number[] => blobs.map(({ cid }) => fs.statSync(bed.storedFile(cid)).ino);
      const before = inodes();
      assert.deepEqual(await bed.place.putFiles(files), blobs);
      assert.deepEqual(inodes(), before);
      // The size and the first chunk of this file stay the same.
      const similar = fs.readFileSync(files.at(-1)!);
      similar[BLOB_CHUNK_BYTES]! ^= 1;
      const [other] = await bed.place.putFiles([bed.write(similar)]);
      assert.deepEqual(other, await hashBytes(similar));
      files.forEach(overwriteStart);
      for (const { cid } of [...blobs, other]) assert.ok(await bed.node.verify(cid));
      assert.deepEqual([bed.uploads(), bed.leftovers()], [0, []]);
    });

  test('source files pass by path, also after an eviction, but not in a dry run', async (t) => {
    const bed = await setUp(t);
    const file = bed.write();
    const source = [{ file, size: SIZE, modifiedMs: 1, changedMs: 1, inode: 1 } as LocalFile];
    const put = (place: Uploads) => place.putKnown(bed.dataDir, source, () => undefined);
    const expected = await put(new HashedFiles(bed.remote, path.join(bed.dataDir, 'dry')));
    assert.deepEqual(bed.node.list(), []);
    const imports = t.mock.method(bed.client, 'download').mock;
    assert.deepEqual([await put(bed.place), await put(bed.place)], [expected, expected]);
    assert.equal(imports.callCount(), 1);
    await bed.node.remove(expected[0]!.cid);
    assert.deepEqual(await put(bed.place), expected);
    assert.deepEqual([bed.node.list().length, bed.uploads()], [1, 0]);
  });

  test('the node stores nothing if it sees another file, a FIFO or no file', async (t) => {
    const bed = await setUp(t);
    const [replaced, fifo, absent] = [bed.write(), bed.write(), bed.write()];
    bed.request(replaced, fifo, absent, bed.dataDir);
    fs.renameSync(bed.write(), replaced);
    for (const file of [fifo, absent]) fs.rmSync(file);
    execFileSync('mkfifo', [fifo]);
    assert.deepEqual(await send(bed.client), [null, null, null, null]);
    assert.deepEqual([bed.node.list(), bed.leftovers()], [[], []]);
  });

  test('a file that changes during the copy is uploaded instead', async (t) => {
    mockClones(t, false);
    const bed = await setUp(t);
    const file = bed.write();
    fs.utimesSync(file, 1, 1);
    const { mock } = t.mock.method(bed.store, 'makeRoom');
    mock.mockImplementationOnce(async () => overwriteStart(file));
    assert.deepEqual(await bed.place.putFiles([file]), await blobsOf([file]));
    assert.deepEqual([bed.uploads(), bed.node.list().length, bed.leftovers()], [1, 1, []]);
  });

  test('files that the node loses before the submission are uploaded', async (t) => {
    const bed = await setUp(t);
    const upload = new RunUpload({ ...processIo(false), now: () => 0 }, bed.client, true);
    const file = bed.write();
    const [blob] = await upload.place.putFiles([file]);
    const post = async (): Promise<string> => {
      if (!bed.store.has(blob!.cid)) throw new SkeinError('BLOB_NOT_FOUND', 'a file is missing');
      return 'accepted';
    };
    await bed.node.remove(blob!.cid);
    assert.equal(await upload.submit(post), 'accepted');
    await bed.node.remove(blob!.cid);
    overwriteStart(file);
    await assert.rejects(upload.submit(post), { code: 'BLOB_NOT_FOUND' });
  });

  test('a file over the quota fails as its upload does', async (t) => {
    const bed = await setUp(t, { quota: { bytes: SIZE - 1 } });
    await assert.rejects(bed.place.putFiles([bed.write()]), { code: 'BLOB_DISK_FULL' });
    assert.deepEqual(bed.node.list(), []);
  });

  test('files are uploaded to a node without the route', async (t) => {
    const bed = await setUp(t);
    const refusal = new SkeinError('REQUEST_INVALID', 'unknown action');
    t.mock.method(bed.client, 'download', () => Promise.reject(refusal));
    const files = [bed.write(), bed.write()];
    assert.deepEqual(await bed.place.putFiles(files), await blobsOf(files));
    assert.deepEqual([bed.uploads(), bed.leftovers()], [2, []]);
  });
});

describe('guards', linuxOnly, () => {
  const refused = { code: 'UNAUTHORISED' };

  test("a request works once, and not over TCP even with the node's own token", async (t) => {
    const bed = await setUp(t);
    const file = bed.write();
    bed.request(file);
    await bed.overTcp.call('GET /api/v1/blobs');
    await assert.rejects(send(bed.overTcp), refused);
    assert.deepEqual(await send(bed.client), await blobsOf([file]));
    await assert.rejects(send(bed.client), refused);
  });

  test('the socket alone, as a proxy or a container may have it, reads no file', async (t) => {
    const bed = await setUp(t);
    const list = bed.request(bed.write());
    const bytes = fs.readFileSync(list);
    fs.rmSync(list);
    const { cid } = await bed.remote.upload(bytes);
    await assert.rejects(send(bed.client), refused);
    for (const body of [
      { id: `/../../whole/${cid}` },
      { id: ID, files: JSON.parse(String(bytes)) },
    ])
      await assert.rejects(send(bed.client, body), { code: 'REQUEST_INVALID' });
    assert.equal(bed.node.list().length, 1);
  });

  test('a list is refused if it is linked, writable by others or malformed', async (t) => {
    const bed = await setUp(t);
    for (const link of [fs.symlinkSync, fs.linkSync]) {
      const list = bed.request(bed.write());
      fs.renameSync(list, bed.target);
      link(bed.target, list);
      await assert.rejects(send(bed.client), refused);
    }
    fs.chmodSync(bed.request(bed.write()), 0o666);
    await assert.rejects(send(bed.client), refused);
    fs.writeFileSync(bed.request(), '[null]');
    await assert.rejects(send(bed.client), { code: 'REQUEST_INVALID' });
    assert.deepEqual(bed.node.list(), []);
  });

  test('paths do not pass between users, such as a module user', rootOnly, async (t) => {
    const bed = await setUp(t);
    fs.chownSync(bed.request(bed.write()), NOBODY, NOBODY);
    await assert.rejects(send(bed.client), refused);
    fs.chownSync(bed.store.path, NOBODY, NOBODY);
    const [blob] = await bed.place.putFiles([bed.write()]);
    const streams = t.mock.method(bed.node, 'read').mock;
    await bed.save(blob!.cid, 'fresh');
    assert.deepEqual([bed.uploads(), streams.callCount()], [1, 1]);
  });
});

describe('results', { skip: process.platform === 'win32' && 'Windows has no user IDs' }, () => {
  test('a result is an independent copy, and a fresh one needs no request [full]', async (t) => {
    const bed = await setUp(t);
    const bytes = Buffer.concat([randomBytes(SIZE)], BLOB_CHUNK_BYTES + SIZE);
    const { cid } = await bed.node.putBytes(bytes);
    const fetches = t.mock.method(bed.node, 'fetch').mock;
    for (const age of ['fresh', 'old'] as const) {
      await bed.save(cid, age);
      assert.equal(fetches.callCount(), age === 'fresh' ? 0 : 1);
      assert.ok(bytes.equals(fs.readFileSync(bed.target)));
      assert.equal(fs.statSync(bed.target).mode & 0o777, 0o700);
      overwriteStart(bed.target);
    }
    assert.ok(await bed.node.verify(cid));
  });

  test('a damaged file is replaced before delivery, even if its seal is intact', async (t) => {
    const bed = await setUp(t);
    const bytes = randomBytes(SIZE);
    const { cid } = await bed.node.putBytes(bytes);
    // Another node supplies the blob as soon as this one has discarded it.
    const remove = bed.store.remove.bind(bed.store);
    t.mock.method(bed.store, 'remove', (...given: Parameters<typeof remove>) => {
      remove(...given);
      void bed.node.putBytes(bytes);
    });
    for (const age of ['fresh', 'old'] as const) {
      overwriteStart(bed.storedFile(cid));
      if (age === 'old') fs.utimesSync(bed.storedFile(cid), SEAL, SEAL);
      await bed.save(cid, age);
      assert.ok(bytes.equals(fs.readFileSync(bed.target)), age);
    }
  });

  test('an eviction fails a copy that has begun only if the file is damaged', async (t) => {
    const bed = await setUp(t);
    const bytes = randomBytes(SMALL_BYTES_MAX + 1);
    const copyEvicted = async (cid: Cid, sinceMs: number): Promise<void> => {
      const stored = (await StoredFile.open(bed.store.path, cid, sinceMs))!;
      const target = await fsPromises.open(bed.target, 'w');
      t.after(() => Promise.all([stored.close(), target.close()]));
      await bed.node.remove(cid);
      await stored.copyTo(target, t.signal);
    };
    for (const sinceMs of [0, Infinity]) {
      const { cid } = await bed.node.putBytes(bytes);
      await copyEvicted(cid, sinceMs);
      assert.ok(bytes.equals(fs.readFileSync(bed.target)));
      await bed.node.putBytes(bytes);
      overwriteStart(bed.storedFile(cid));
      fs.utimesSync(bed.storedFile(cid), SEAL, SEAL);
      await assert.rejects(copyEvicted(cid, sinceMs), { code: 'BLOB_INVALID' });
    }
  });

  test('a write to the stored file fails a copy that has begun', async (t) => {
    const bed = await setUp(t);
    const { cid } = await bed.node.putBytes(randomBytes(SIZE));
    const stored = (await StoredFile.open(bed.store.path, cid, 0))!;
    const target = await fsPromises.open(bed.target, 'w');
    t.after(() => Promise.all([stored.close(), target.close()]));
    overwriteStart(bed.storedFile(cid));
    await assert.rejects(stored.copyTo(target, t.signal), { code: 'BLOB_INVALID' });
  });
});
