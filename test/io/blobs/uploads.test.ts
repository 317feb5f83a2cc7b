/** The client's side of uploads: groups, deferred files, and the loop that sends and reports. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import test, { type TestContext } from 'node:test';
import { FileHashCache } from '../../../src/io/blobs/file-hash-cache.ts';
import { WindowSender } from '../../../src/io/blobs/upload/window-sender.ts';
import type { RunSpec } from '../../../src/core/cell/spec/types.ts';
import type { Cid } from '../../../src/core/lib/ids.ts';
import { isSkeinError, SkeinError } from '../../../src/errors.ts';
import { hashBytes } from '../../../src/io/blobs/import-file.ts';
import { OVERLAPPED_BYTES_MIN } from '../../../src/io/blobs/limits.ts';
import { PACKED_BYTES_MAX, unpacked } from '../../../src/io/blobs/pack.ts';
import type { BlobClient } from '../../../src/io/blobs/upload/blob-client.ts';
import { DeferredUploads, type UnsentList } from '../../../src/io/blobs/upload/deferred-uploads.ts';
import { ListSender, type ListReport } from '../../../src/io/blobs/upload/list-sender.ts';
import { Uploads } from '../../../src/io/blobs/uploads.ts';
import { BLOB_CHUNK_BYTES } from '../../../src/protocol/limits.ts';

/** A directory of local files, and a node that keeps only the CIDs of what it gets. */
class Bed implements BlobClient {
  readonly directory = mkdtempSync(path.join(tmpdir(), 'skein-uploads-'));
  readonly stored = new Set<Cid>();
  readonly reports: ListReport[] = [];
  readonly failures: string[] = [];
  requests = 0;
  #files = 0;

  constructor(t: TestContext) {
    t.after(() => rmSync(this.directory, { recursive: true }));
  }

  write(size: number): string {
    const file = path.join(this.directory, String(this.#files++));
    writeFileSync(file, Buffer.concat([randomBytes(32)], size));
    return file;
  }

  async list(count: number): Promise<UnsentList> {
    const files = Array.from({ length: count }, () => this.write(32));
    const blobs = await Promise.all(
      files.map(async (file) => ({ ...(await hashBytes(readFileSync(file))), file })),
    );
    return { cid: `list-${this.#files}` as Cid, blobs };
  }

  /** @param before Runs before the node looks at its blobs for a report. */
  sender(lists: readonly UnsentList[], before: (report: ListReport) => void = () => undefined) {
    return new ListSender({
      node: this,
      lists,
      isTransient: (error) => isSkeinError(error, 'NO_LEADER'),
      onFailure: ({ message }) => this.failures.push(message),
      report: async (report) => {
        this.reports.push(report);
        before(report);
        return report.lists.map(({ sent, failed }, at) => {
          const gap = lists[at]!.blobs.findIndex(
            ({ cid }, position) => !this.stored.has(cid) && !failed.includes(position),
          );
          return gap === -1 ? sent : Math.min(gap, sent);
        });
      },
    });
  }

  async #take(bytes: Uint8Array) {
    const named = await hashBytes(bytes);
    this.stored.add(named.cid);
    return named;
  }

  missing: BlobClient['missing'] = async (cids) => cids.filter((cid) => !this.stored.has(cid));
  fetch = (): never => assert.fail('nothing is fetched');
  files = this.fetch;
  bytes = this.fetch;
  uploadFile: BlobClient['uploadFile'] = async (file) => this.upload(await buffer(file.from(0)));

  upload(bytes: Uint8Array) {
    this.requests++;
    return this.#take(bytes);
  }

  async uploadPack(pack: Uint8Array) {
    this.requests++;
    const named = [];
    for await (const bytes of unpacked(Readable.from([pack]))) named.push(await this.#take(bytes));
    return named;
  }
}

test('files of every size get their own blobs, and the small ones share a request', async (t) => {
  const bed = new Bed(t);
  const sizes = [0, 1, PACKED_BYTES_MAX + 1, PACKED_BYTES_MAX, BLOB_CHUNK_BYTES + 1, 50_000];
  const files = sizes.map((size) => bed.write(size));
  assert.deepEqual(
    await new Uploads(bed, bed.directory).putFiles(files),
    await Promise.all(files.map((file) => hashBytes(readFileSync(file)))),
  );
  assert.equal(bed.requests, 3);
});

test('reusing a blob tells the node that a submission relies on it', async (t) => {
  const bed = new Bed(t);
  const bytes = Buffer.from('a file list');
  const { cid } = await bed.upload(bytes);
  const missing = t.mock.method(bed, 'missing');
  await new Uploads(bed, bed.directory).putBytes(bytes);
  assert.deepEqual(missing.mock.calls[0]?.arguments, [[cid]]);
  assert.equal(bed.requests, 1);
});

test('only the files that nothing but items need are left for later [full]', async (t) => {
  const bed = new Bed(t);
  const place = new DeferredUploads(bed, bed.directory, () => undefined);
  const named = await place.putFiles([OVERLAPPED_BYTES_MIN, 32, 32].map((size) => bed.write(size)));
  assert.equal(bed.requests, 0);
  const treeOf = async (...positions: number[]) => {
    const files = positions.map((at) => ({ ...named[at]!, path: `${9 - at}`, executable: false }));
    const { cid } = await place.putTree(files);
    return { kind: 'tree', cid, name: '', size: 1, count: files.length };
  };
  const spec = {
    params: { items: await treeOf(0, 1), source: await treeOf(1, 2) },
    modules: [{ foreach: { source: { type: 'param', param: 'items' } } }],
  } as unknown as RunSpec;
  const lists = place.itemLists(spec);
  assert.deepEqual(
    lists.map(({ blobs }) => blobs.map(({ cid }) => cid)),
    [[named[1]!.cid, named[0]!.cid]],
    'items are in the order of their paths',
  );
  await place.sendAllBut(lists, spec);
  assert.deepEqual(
    named.map(({ cid }) => bed.stored.has(cid)),
    [false, true, true],
  );
});

test('an upload during a run can resend a file that was passed by path [full]', async (t) => {
  const bed = new Bed(t);
  const files = [32, 32, OVERLAPPED_BYTES_MIN].map((size) => bed.write(size));
  const copied = new Map([[files[0]!, await hashBytes(readFileSync(files[0]!))]]);
  const node = Object.assign(bed, { putByPath: () => Promise.resolve(copied) });
  const place = new DeferredUploads(node, bed.directory, () => undefined);
  const named = await place.putFiles(files);
  const { cid } = await place.putTree(
    named.map((blob, at) => ({ ...blob, path: `${at}`, executable: false })),
  );
  const [list] = place.itemLists({
    params: { items: { kind: 'tree', cid, name: '', size: 1, count: files.length } },
    modules: [{ foreach: { source: { type: 'param', param: 'items' } } }],
  } as unknown as RunSpec);
  assert.deepEqual(
    list!.blobs.map(({ file }) => file),
    files,
  );
});

test('a changed or deleted file is reported by its position, and the others are sent', async (t) => {
  const bed = new Bed(t);
  const lists = [await bed.list(3), await bed.list(3)];
  writeFileSync(lists[0]!.blobs[1]!.file!, randomBytes(32));
  rmSync(lists[1]!.blobs[2]!.file!);
  await bed.sender(lists).send();
  assert.deepEqual(
    bed.reports.at(-1)!.lists.map(({ sent, failed }) => [sent, failed]),
    [
      [3, [1]],
      [3, [2]],
    ],
  );
  assert.match(bed.failures.join('\n'), /1 changed before it was uploaded\n.*5 cannot be read/);
});

test('files that the node has lost are sent again, also after a failed report', async (t) => {
  const bed = new Bed(t);
  const list = await bed.list(4);
  await bed
    .sender([list], ({ sequence }) => {
      if (sequence > 0) return;
      bed.stored.delete(list.blobs[2]!.cid);
      throw new SkeinError('NO_LEADER', 'no leader');
    })
    .send();
  assert.deepEqual([bed.stored.size, bed.requests], [4, 2]);
});

test('the client gives up on a node that keeps losing a file, and says why', async (t) => {
  const bed = new Bed(t);
  const sending = bed.sender([await bed.list(2)], () => bed.stored.clear()).send();
  await assert.rejects(sending, /does not keep/);
  assert.match(bed.reports.at(-1)!.problem, /does not keep/);
});

test('an unusually large file is uploaded first and only once, unless the order matters', async (t) => {
  for (const mayReorder of [true, false]) {
    const bed = new Bed(t);
    const { cid, blobs } = await bed.list(5);
    const file = bed.write(1_000_000);
    const large = { ...(await hashBytes(readFileSync(file))), file };
    const missing = t.mock.method(bed, 'missing');
    await bed.sender([{ cid, blobs: [...blobs, large], mayReorder }]).send();
    assert.equal(missing.mock.calls[0]!.arguments[0][0] === large.cid, mayReorder);
    assert.deepEqual([bed.stored.size, bed.requests], [6, 2]);
  }
});

/** Returns the next command of a batch whose file `stale` has changed without a trace in its metadata. */
async function resumedBatch(bed: Bed) {
  const [intact, stale] = [bed.write(32), bed.write(32)];
  const earlier = await bed.upload(randomBytes(32));
  const known = await FileHashCache.of(bed.directory, 'batch 1');
  const remember = (file: string, cid: Cid): void => {
    const { size, mtimeMs, ctimeMs, ino } = statSync(file);
    known.note({ file, size, modifiedMs: mtimeMs, changedMs: ctimeMs, inode: ino }, cid, Infinity);
  };
  remember(intact, (await hashBytes(readFileSync(intact))).cid);
  remember(stale, earlier.cid);
  const files = [intact, stale];
  await known.keep(files.map((file) => ({ file })));
  const start = async () => {
    const place = new DeferredUploads(bed, bed.directory, () => undefined);
    Object.assign(place, { defersAll: 'always', batchId: '1' });
    return { place, named: await place.putFiles(files) };
  };
  return { files, earlier, start, ...(await start()) };
}

test('a remembered CID is checked before an item gets a blob that the node already has', async (t) => {
  const bed = new Bed(t);
  const { files, earlier, place, named, start } = await resumedBatch(bed);
  assert.equal(named[1]!.cid, earlier.cid, 'the file has not been read');
  const sender: WindowSender = new WindowSender({
    node: bed,
    lists: [],
    items: files.map((file, position) => ({
      module: 0,
      position,
      blobs: [{ ...named[position]!, file }],
      verify: (uploaded) => place.verify([file], uploaded),
    })),
    sequence: 0,
    delivered: [],
    limits: () => ({ slots: 2, capacityBytes: Infinity }),
    isTransient: () => false,
    onBlocked: assert.fail,
    onFailure: ({ message }) => bed.failures.push(message),
    report: async (report) => {
      bed.reports.push(report);
      if (report.windows![0]!.arrived === 2) sender.stop(new Error('done'));
      return [];
    },
  });
  await assert.rejects(sender.send(), /done/);
  assert.deepEqual(bed.reports.at(-1)!.windows![0]!.failed, [1]);
  assert.deepEqual(bed.failures, [`${files[1]} has changed since it was hashed`]);
  assert.deepEqual((await start()).named[1], await hashBytes(readFileSync(files[1]!)));
});

test('a wrong remembered CID stops a batch that does not stream', async (t) => {
  const { files, place } = await resumedBatch(new Bed(t));
  await place.verifyAllBut(new Set([files[1]!]));
  await assert.rejects(place.verifyAllBut(new Set()), /has changed since it was hashed/);
});
