/** A file that is modified while it is read never yields an unverifiable CID or a partial blob. */
import assert from 'node:assert/strict';
import fs, {
  appendFileSync,
  existsSync,
  mkdtempSync,
  rmSync,
  writeFileSync,
  type Stats,
} from 'node:fs';
import { open, type FileHandle } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { isSkeinError } from '../../../src/errors.ts';
import { moveFilesIn, hashBytes, hashFile } from '../../../src/io/blobs/import-file.ts';
import { BLOB_CHUNK_BYTES } from '../../../src/protocol/limits.ts';
import { testBlobs } from '../../support/node-blobs.ts';

/** Creates a file that grows as soon as its size has been read. */
async function growing(t: TestContext, bytes: Uint8Array): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'skein-growing-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const file = join(folder, 'file');
  writeFileSync(file, bytes);
  // The store makes the file read-only, which does not stop a writer that has it open.
  const writer = fs.openSync(file, 'a');
  t.after(() => fs.closeSync(writer));
  const handle = await open(file);
  const handles = Object.getPrototypeOf(handle) as FileHandle;
  await handle.close();
  const stat = Reflect.get(handles, 'stat') as (this: FileHandle) => Promise<Stats>;
  t.mock.method(handles, 'stat', async function (this: FileHandle) {
    const stats = await stat.call(this);
    appendFileSync(writer, 'more');
    return stats;
  });
  // A large output is opened after its size has been read.
  const { openSync } = fs;
  t.mock.method(fs, 'openSync', (...given: Parameters<typeof openSync>) => {
    const [path] = given;
    const isLarge = bytes.byteLength > BLOB_CHUNK_BYTES;
    if (isLarge && path === file) appendFileSync(writer, 'more');
    return openSync(...given);
  });
  // Small outputs are read synchronously.
  const { readSync } = fs;
  t.mock.method(fs, 'readSync', (...given: Parameters<typeof readSync>) => {
    const count = readSync(...given);
    if (count === 0) appendFileSync(writer, 'more');
    return count;
  });
  return file;
}

for (const size of [0, 5, BLOB_CHUNK_BYTES + 5]) {
  test(`a growing file of ${size} bytes gets the CID of its original content`, async (t) => {
    const bytes = new Uint8Array(size).fill(7);
    assert.deepEqual(await hashFile(await growing(t, bytes)), await hashBytes(bytes));
  });

  test(`does not store a ${size}-byte output that is still being written`, async (t) => {
    const file = await growing(t, new Uint8Array(size).fill(7));
    const { store, node } = testBlobs(join(file, '../blobs'));
    await assert.rejects(
      moveFilesIn(store, [file]),
      (error) => isSkeinError(error, 'MODULE_OUTPUT') && error.data['file'] === file,
    );
    assert.deepEqual(node.list(), []);
  });
}

test('writing to a stored blob marks it as modified', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'skein-growing-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const file = join(folder, 'file');
  const writer = await open(file, 'w');
  await writer.writeFile('half');
  const { store } = testBlobs(join(folder, 'blobs'));
  const [named] = await moveFilesIn(store, [file]);
  assert.ok(!existsSync(file) && store.has(named!.cid));
  await writer.writeFile('more');
  await writer.close();
  assert.ok(!store.has(named!.cid));
});
