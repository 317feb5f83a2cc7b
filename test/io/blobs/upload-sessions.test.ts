/** Interrupted uploads are kept for a while, can be resumed, and result in the original content. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import test, { type TestContext } from 'node:test';
import { systemError } from '../../support/system-errors.ts';
import { importFile } from '../../../src/io/blobs/import-file.ts';
import { UPLOAD_KEPT_MS, UPLOADS_MAX } from '../../../src/io/blobs/limits.ts';
import { UploadSessions } from '../../../src/io/blobs/upload-sessions.ts';
import { isSkeinError, SkeinError } from '../../../src/errors.ts';
import { BLOB_CHUNK_BYTES } from '../../../src/protocol/limits.ts';
import { until } from '../../e2e/support/until.ts';
import { testBlobs, type TestBlobs } from '../../support/node-blobs.ts';

interface Lab extends TestBlobs {
  readonly sessions: UploadSessions;
  /** Returns the temporary files of incomplete uploads. */
  readonly halves: () => string[];
}

function lab(t: TestContext, more?: Parameters<typeof testBlobs>[1]): Lab {
  const folder = mkdtempSync(join(tmpdir(), 'skein-uploads-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const blobs = testBlobs(folder, more);
  return {
    ...blobs,
    sessions: new UploadSessions(blobs.store),
    halves: () => readdirSync(join(folder, 'new')),
  };
}

/** Returns a stream that yields the bytes in pieces and then fails. */
function breaking(bytes: Uint8Array): Readable {
  return Readable.from(
    (function* () {
      for (let at = 0; at < bytes.byteLength; at += 100_000) yield bytes.subarray(at, at + 100_000);
      throw new Error('aborted');
    })(),
  );
}

async function nameOf({ store }: Lab, bytes: Uint8Array): Promise<string> {
  return (await importFile(store, Readable.from([bytes]))).cid;
}

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

for (const size of [0, 10, BLOB_CHUNK_BYTES, 2 * BLOB_CHUNK_BYTES, 2 * BLOB_CHUNK_BYTES + 77]) {
  test(`a ${size}-byte upload has the correct CID after two interruptions`, async (t) => {
    const one = lab(t);
    const bytes = randomBytes(size);
    let received = 0;
    for (const reached of [size / 3, size].map(Math.floor)) {
      await assert.rejects(
        one.sessions.put('upload-1', received, breaking(bytes.subarray(received, reached))),
        /aborted/,
      );
      const state = await one.sessions.state('upload-1');
      assert.deepEqual(state, {
        received: Math.floor(reached / BLOB_CHUNK_BYTES) * BLOB_CHUNK_BYTES,
        finishing: false,
        stored: null,
      });
      ({ received } = state);
    }
    const stored = await one.sessions.put(
      'upload-1',
      received,
      Readable.from([bytes.subarray(received)]),
    );
    assert.deepEqual(stored, { cid: await nameOf(one, bytes), size });
    assert.equal(await one.node.verify(stored.cid), true);
    assert.deepEqual(one.halves(), []);
    // The state is still available, in case the response was lost.
    assert.deepEqual(await one.sessions.state('upload-1'), {
      received: size,
      finishing: false,
      stored,
    });
    assert.deepEqual(await one.sessions.put('upload-1', 0, breaking(bytes)), stored);
  });
}

test('rejects resuming an upload at the wrong offset', async (t) => {
  const one = lab(t);
  const bytes = randomBytes(BLOB_CHUNK_BYTES + 50);
  await assert.rejects(one.sessions.state('upload-1'), (error) =>
    isSkeinError(error, 'BLOB_NOT_FOUND'),
  );
  await assert.rejects(
    one.sessions.put('upload-1', 5, Readable.from([bytes])),
    /cannot resume the upload at offset 5: the node has received 0 bytes/,
  );
  await assert.rejects(one.sessions.put('upload-1', 0, breaking(bytes)), /aborted/);
  for (const offset of [10, BLOB_CHUNK_BYTES + 50])
    await assert.rejects(
      one.sessions.put('upload-1', offset, Readable.from([bytes])),
      (error) => isSkeinError(error, 'REQUEST_INVALID') && error.data['status'] === 409,
    );
  const stored = await one.sessions.put('upload-1', 0, Readable.from([bytes]));
  assert.equal(stored.cid, await nameOf(one, bytes));
  assert.deepEqual(one.halves(), []);
});

test('querying or retrying an upload closes its stale connection', async (t) => {
  const one = lab(t);
  const bytes = randomBytes(BLOB_CHUNK_BYTES + 50);
  const silent = new PassThrough({ highWaterMark: 2 * BLOB_CHUNK_BYTES });
  silent.write(bytes.subarray(0, BLOB_CHUNK_BYTES));
  const first = assert.rejects(one.sessions.put('upload-1', 0, silent));
  assert.equal((await one.sessions.state('upload-1')).finishing, false);
  await first;
  assert.equal(silent.destroyed, true);
  const { received } = await one.sessions.state('upload-1');
  const stale = new PassThrough();
  const second = assert.rejects(one.sessions.put('upload-1', received, stale));
  await turn();
  const stored = await one.sessions.put(
    'upload-1',
    received,
    Readable.from([bytes.subarray(received)]),
  );
  await second;
  assert.equal(stored.cid, await nameOf(one, bytes));
});

test('a rejected upload reports its error, leaves no data behind and can be retried', async (t) => {
  const one = lab(t);
  const { makeRoom } = one.store;
  one.store.makeRoom = () => Promise.reject(new SkeinError('BLOB_DISK_FULL', 'there is no room'));
  const bytes = randomBytes(BLOB_CHUNK_BYTES + 50);
  await assert.rejects(one.sessions.put('upload-1', 0, Readable.from([bytes])), /there is no room/);
  await assert.rejects(one.sessions.state('upload-1'), /there is no room/);
  await until('the data is deleted', () => one.halves().length === 0);
  one.store.makeRoom = makeRoom;
  assert.equal(
    (await one.sessions.put('upload-1', 0, Readable.from([bytes]))).cid,
    await nameOf(one, bytes),
  );
});

test('evicts the oldest interrupted upload, but never an active one [full]', async (t) => {
  const one = lab(t);
  await assert.rejects(one.sessions.put('first', 0, breaking(randomBytes(10))), /aborted/);
  const coming = Array.from({ length: UPLOADS_MAX }, (_, i) => {
    const source = new PassThrough();
    return { source, ended: assert.rejects(one.sessions.put(`key-${i}`, 0, source)) };
  });
  await assert.rejects(one.sessions.state('first'), (error) =>
    isSkeinError(error, 'BLOB_NOT_FOUND'),
  );
  await assert.rejects(one.sessions.put('more', 0, Readable.from(['x'])), (error) =>
    isSkeinError(error, 'LIMIT_EXCEEDED'),
  );
  for (const { source } of coming) source.destroy();
  await Promise.all(coming.map(({ ended }) => ended));
  assert.equal((await one.sessions.put('more', 0, Readable.from([Buffer.from('x')]))).size, 1);
});

test('a resumed upload does not expire after its previous connection closes', async (t) => {
  const one = lab(t);
  const bytes = randomBytes(BLOB_CHUNK_BYTES + 50);
  const silent = new PassThrough();
  const first = assert.rejects(one.sessions.put('upload-1', 0, silent));
  await turn();
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const long = new PassThrough();
  const second = one.sessions.put('upload-1', 0, long);
  await first;
  for (let turns = 0; turns < 20; turns++) await turn();
  t.mock.timers.tick(UPLOAD_KEPT_MS + 1);
  t.mock.timers.reset();
  long.end(bytes);
  assert.equal((await second).cid, await nameOf(one, bytes));
  assert.equal((await one.sessions.state('upload-1')).stored?.size, bytes.length);
});

test('an upload of known size that cannot fit is refused before any of it is read', async (t) => {
  const one = lab(t, { quota: { bytes: 2 * BLOB_CHUNK_BYTES } });
  const source = Readable.from([randomBytes(3 * BLOB_CHUNK_BYTES)]);
  await assert.rejects(one.sessions.put('upload-1', 0, source, 3 * BLOB_CHUNK_BYTES), {
    code: 'BLOB_DISK_FULL',
  });
  assert.equal(source.readableDidRead, false);
});

async function interrupt({ sessions }: Lab, key: string): Promise<void> {
  await assert.rejects(sessions.put(key, 0, breaking(randomBytes(BLOB_CHUNK_BYTES + 1))));
}

test('garbage collection removes only the uploads that no client continues', async (t) => {
  const one = lab(t);
  for (const key of ['abandoned', 'resuming']) await interrupt(one, key);
  await one.sessions.state('resuming');
  const running = new PassThrough();
  const stored = one.sessions.put('running', 0, running);
  running.write(randomBytes(BLOB_CHUNK_BYTES + 1));
  for (const dryRun of [true, false]) {
    const { parts, bytes } = await one.node.gc(dryRun);
    assert.deepEqual([parts, bytes], [1, BLOB_CHUNK_BYTES]);
  }
  await assert.rejects(one.sessions.state('abandoned'), { code: 'BLOB_NOT_FOUND' });
  assert.equal((await one.sessions.state('resuming')).received, BLOB_CHUNK_BYTES);
  running.end();
  await stored;
  assert.equal(one.halves().length, 1);
});

test('an interrupted upload gives way to one that needs its space', async (t) => {
  const one = lab(t);
  await interrupt(one, 'abandoned');
  const put = (key: string) => one.sessions.put(key, 0, Readable.from([randomBytes(100)]), 100);
  await put('with-space');
  assert.equal(one.halves().length, 1);
  const total = 100 * BLOB_CHUNK_BYTES;
  let free = 0;
  one.store.diskSpace = (done) => done(undefined, { total, free });
  // The housekeeper would refuse these uploads as soon as it has measured the disk again.
  one.store.makeRoom = () => Promise.resolve();
  await put('in-vain');
  assert.equal(one.halves().length, 1, 'its space would not have been enough');
  free = 4.5 * BLOB_CHUNK_BYTES;
  await put('without-space');
  assert.deepEqual(one.halves(), []);
});

test('an exceeded disk quota is named, with the option that avoids it', async (t) => {
  const one = lab(t);
  one.store.takeIn = () => Promise.reject(systemError('EDQUOT'));
  await assert.rejects(nameOf(one, randomBytes(10)), {
    code: 'BLOB_DISK_FULL',
    message: /disk quota .* is exceeded; set --blob-quota/,
  });
});
