/** Tests every importer and reader against a stored file that decayed without breaking its seal. */
import assert from 'node:assert/strict';
import crypto, { randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import test, { type TestContext } from 'node:test';
import { executorFileStore } from '../../../src/executor/node/executor-file-store.ts';
import { fileVersion, withRequest } from '../../../src/io/blobs/by-path/import-request.ts';
import { importBytes, moveFilesIn } from '../../../src/io/blobs/import-file.ts';
import { manifestFile } from '../../../src/io/blobs/layout.ts';
import type { BlobStore } from '../../../src/ports/blobs.ts';
import { BLOB_CHUNK_BYTES } from '../../../src/protocol/limits.ts';
import { VERIFY_CHUNKS_MAX } from '../../../src/runtime/blobs/limits.ts';
import { testBlobs, type TestBlobs } from '../../support/node-blobs.ts';
import { decay } from './decay.ts';

const [SMALL, MEDIUM, LARGE] = [5000, 200_000, BLOB_CHUNK_BYTES + 5000];
const { signal } = new AbortController();

/** Returns a function that starts a node, each time on the same directory. */
function starter(t: TestContext): () => TestBlobs {
  const directory = mkdtempSync(join(tmpdir(), 'skein-decay-'));
  let running: TestBlobs | undefined;
  t.after(() => {
    running?.store.close();
    rmSync(directory, { recursive: true, force: true });
  });
  return () => {
    running?.store.close();
    return (running = testBlobs(directory));
  };
}

function fileWith({ store }: TestBlobs, bytes: Uint8Array): string {
  const file = store.temporary();
  writeFileSync(file, bytes);
  return file;
}

/** Returns a function that reports how many bytes this process has hashed since. */
function countHashing(t: TestContext): () => number {
  const atOnce = t.mock.method(crypto, 'hash');
  const streamed = t.mock.method(
    Object.getPrototypeOf(crypto.createHash('sha256')) as crypto.Hash,
    'update',
  );
  const pooled = t.mock.method(crypto.webcrypto.subtle, 'digest');
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
  return () =>
    [
      ...atOnce.mock.calls.map((call) => call.arguments[1]),
      ...streamed.mock.calls.map((call) => call.arguments[0]),
      ...pooled.mock.calls.map((call) => call.arguments[1]),
    ].reduce((sum: number, data) => sum + Buffer.byteLength(data as Uint8Array), 0);
}

const importers: Record<string, (lab: TestBlobs, bytes: Uint8Array) => Promise<unknown>> = {
  'an upload': ({ node }, bytes) => node.putBytes(bytes),
  'a file among several': (lab, bytes) =>
    lab.node.putFiles([fileWith(lab, bytes), fileWith(lab, new Uint8Array())]),
  'an output file': (lab, bytes) => moveFilesIn(lab.store, [fileWith(lab, bytes)]),
  'an output list': ({ store }, bytes) => importBytes(store, bytes),
  'a file passed by path': (lab, bytes) => {
    const file = fileWith(lab, bytes);
    const version = fileVersion(statSync(file, { bigint: true }));
    return withRequest(lab.store.path, [{ file, size: bytes.byteLength, version }], async (id) =>
      (await lab.node.pathImport(id, signal)).run(),
    );
  },
};

for (const [name, store] of Object.entries(importers)) {
  test(`${name} replaces a decayed copy, even a recently hashed one`, async (t) => {
    const lab = starter(t)();
    for (const size of [SMALL, MEDIUM, LARGE]) {
      const bytes = randomBytes(size);
      const { cid } = await lab.node.putBytes(bytes);
      decay(lab.store.pathOf(cid));
      await store(lab, bytes);
      assert.ok(readFileSync(lab.store.pathOf(cid)).equals(bytes), `${size} bytes`);
      if (size !== LARGE) continue;
      decay(lab.store.fileOf(manifestFile(cid)));
      await store(lab, bytes);
      assert.ok(await lab.node.verify(cid), 'the manifest');
    }
  });

  test(`${name} is hashed once, however often it is then read`, async (t) => {
    const hashed = countHashing(t);
    for (const size of [SMALL, MEDIUM, LARGE]) {
      const start = starter(t);
      const bytes = randomBytes(size);
      for (const state of ['new', 'stored before a restart']) {
        const lab = start();
        const before = hashed();
        await store(lab, bytes);
        const { cid } = lab.node.list().find((blob) => blob.size === size)!;
        await lab.node.verifyDue([cid]);
        await lab.node.fetch(cid);
        await buffer((await lab.node.open(cid)).content);
        assert.equal(Math.round((hashed() - before) / size), 1, `${size} bytes, ${state}`);
      }
    }
  });
}

test('after a restart, all readers of a file share one hash', async (t) => {
  const start = starter(t);
  const { cid } = await start().node.putBytes(randomBytes(MEDIUM));
  const { node } = start();
  const hashed = countHashing(t);
  await Promise.all([node.fetch(cid), node.fetch(cid), node.verifyDue([cid])]);
  await node.fetch(cid);
  assert.equal(hashed(), MEDIUM);
});

const readers: Record<string, (lab: TestBlobs, cid: string) => Promise<Uint8Array>> = {
  'a download': async ({ node }, cid) => buffer((await node.open(cid)).content),
  'a pack': async ({ node }, cid) => (await node.readPack([cid], signal)).subarray(-SMALL),
  'a read into memory': ({ node }, cid) => node.bytes(cid),
};

for (const [name, read] of Object.entries(readers))
  test(`${name} waits for an intact copy of a file that decayed before a restart`, async (t) => {
    const start = starter(t);
    const bytes = randomBytes(SMALL);
    const { cid } = await start().node.putBytes(bytes);
    const lab = start();
    decay(lab.store.pathOf(cid));
    const remove = lab.store.remove.bind(lab.store);
    lab.store.remove = (...removal) => {
      remove(...removal);
      void lab.node.putBytes(bytes);
    };
    assert.ok(bytes.equals(await read(lab, cid)));
  });

test('a client is asked to upload only the files that have decayed', async (t) => {
  const start = starter(t);
  const first = start().node;
  const intact = await first.putBytes(randomBytes(SMALL));
  const decayed = await first.putBytes(randomBytes(SMALL));
  const { node, store } = start();
  decay(store.pathOf(decayed.cid));
  assert.equal(await node.verifyDue([intact.cid, decayed.cid]), true);
  assert.deepEqual(node.missing([intact.cid, decayed.cid]), [decayed.cid]);
});

test('an unchanged input becomes an output without hashing only if its copy is verified', async (t) => {
  const start = starter(t);
  const blob = await start().node.putBytes(randomBytes(MEDIUM));
  const { node, store } = start();
  assert.equal(executorFileStore(store).reuse!(blob), false);
  await node.fetch(blob.cid);
  assert.equal(executorFileStore(store).reuse!(blob), true);
});

test('slow verifications are bounded, and delay neither polls, audits nor small files', async (t) => {
  const start = starter(t);
  const first = start().node;
  const small = await first.putBytes(randomBytes(SMALL));
  const large = await Promise.all([1, 2, 3, 4].map(() => first.putBytes(randomBytes(MEDIUM))));
  const cids = large.map(({ cid }) => cid);
  const { node, store, blobs } = start();
  const held: Parameters<BlobStore['read']>[] = [];
  const read = store.read.bind(store);
  store.read = (...call) => (call[0] === small.cid ? read(...call) : void held.push(call));

  assert.equal(await node.verifyDue(cids, 0), false);
  await node.fetch(small.cid);
  assert.equal(held.length, VERIFY_CHUNKS_MAX);
  assert.equal((await node.fetch(cids[0]!, { waitMs: 0 })).whole, false);
  assert.equal(await new Promise((done) => blobs.confirm(cids[0]!, done)), true);

  store.read = read;
  for (const call of held) read(...call);
  assert.equal(await node.verifyDue(cids), true);
  assert.deepEqual(node.missing(cids), []);
});

/** Makes the next `count` calls of a store's method fail. */
function failReads({ store }: TestBlobs, method: 'read' | 'manifest', count: number): void {
  const error = Object.assign(new Error('i/o error'), { code: 'EIO' });
  const original = store[method].bind(store) as (...call: unknown[]) => void;
  let left = count;
  store[method] = (...call: unknown[]): void => {
    if (left-- > 0) setImmediate(call.at(-1) as (failure: Error) => void, error);
    else original(...call);
  };
}

for (const method of ['read', 'manifest'] as const) {
  test(`a file stays available after one failed ${method} call`, async (t) => {
    const start = starter(t);
    const { cid } = await start().node.putBytes(randomBytes(LARGE));
    const lab = start();
    failReads(lab, method, 1);
    await lab.node.verifyDue([cid]);
    assert.ok(lab.blobs.isVerified(cid));
  });

  test(`a file whose ${method} calls keep failing counts as missing, but is not deleted`, async (t) => {
    const start = starter(t);
    const bytes = randomBytes(LARGE);
    const { cid } = await start().node.putBytes(bytes);
    const lab = start();
    failReads(lab, method, Infinity);
    await lab.node.verifyDue([cid]);
    assert.deepEqual(lab.node.missing([cid]), [cid]);

    const { node } = start();
    assert.deepEqual(node.missing([cid]), []);
    assert.ok(bytes.equals(await buffer((await node.open(cid)).content)));
  });
}
