/** Tests which blobs are evicted from a real disk, given what the cell reports as needed. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import test, { type TestContext } from 'node:test';
import type { BlobRef } from '../../../src/core/cell/spec/files/files.ts';
import type { Json } from '../../../src/core/cell/spec/types.ts';
import type { Cid } from '../../../src/core/lib/ids.ts';
import { isSkeinError, SkeinError } from '../../../src/errors.ts';
import { moveFilesIn } from '../../../src/io/blobs/import-file.ts';
import { pinFile, SEAL, wholeFile } from '../../../src/io/blobs/layout.ts';
import type { BlobDone } from '../../../src/ports/blobs.ts';
import type { DiskSpace } from '../../../src/ports/disk.ts';
import { cidOf } from '../../../src/protocol/blobs/cid.ts';
import { encodeTree } from '../../../src/protocol/blobs/tree-codec.ts';
import type { HousekeeperInit } from '../../../src/runtime/blobs/housekeeper.ts';
import { NEEDS_PER_QUERY_MAX, RECENT_MS } from '../../../src/runtime/blobs/limits.ts';
import type { Need } from '../../../src/runtime/blobs/needs.ts';
import { run } from '../../../src/runtime/flow.ts';
import { testBlobs, type TestBlobs } from '../../support/node-blobs.ts';

const RETENTION_MS = 10 * RECENT_MS;

interface Lab extends TestBlobs {
  readonly needs: Map<string, Partial<Need>>;
  readonly put: (content: string | Uint8Array, agoMs?: number) => Promise<Cid>;
  /** Reopens the store, as after a restart. */
  readonly again: () => Lab;
  readonly here: () => readonly Cid[];
}

function lab(
  t: TestContext,
  more: Partial<HousekeeperInit> = {},
  known?: {
    readonly folder: string;
    readonly needs: Map<string, Partial<Need>>;
    readonly aged?: Map<string, number>;
  },
): Lab {
  const folder = known?.folder ?? mkdtempSync(join(tmpdir(), 'skein-keeper-'));
  if (known === undefined) t.after(() => rmSync(folder, { recursive: true, force: true }));
  const needs = known?.needs ?? new Map<string, Partial<Need>>();
  const read: HousekeeperInit['read'] = (query, argument, done) => {
    assert.equal(query, 'blobNeeds');
    const cids = argument as string[];
    assert.ok(cids.length <= NEEDS_PER_QUERY_MAX);
    const answer = cids.flatMap((cid, position): Json[] => {
      const need = needs.get(cid);
      return need === undefined
        ? []
        : [
            [
              position,
              need.live ?? false,
              need.finishedAt ?? 0,
              need.tree ?? false,
              need.removed ?? false,
            ],
          ];
    });
    setImmediate(() => done(undefined, { cell: 'cell', founded: 1, needs: answer }));
  };
  const aged = known?.aged ?? new Map<string, number>();
  // Sweeps and pins read blobs, and only Linux can promise that this leaves their access times alone.
  if (process.platform !== 'linux')
    for (const [file, usedAt] of aged) if (existsSync(file)) utimesSync(file, usedAt, SEAL);
  const blobs = testBlobs(folder, { read, retentionMs: RETENTION_MS, ...more });
  const put = async (content: string | Uint8Array, agoMs = 0): Promise<Cid> => {
    const { cid } = await blobs.node.put(Readable.from([Buffer.from(content)]));
    const file = blobs.store.fileOf(wholeFile(cid));
    const usedAt = (Date.now() - agoMs) / 1000;
    if (agoMs > 0) utimesSync(file, usedAt, SEAL);
    if (agoMs > 0) aged.set(file, usedAt);
    return cid;
  };
  return {
    ...blobs,
    needs,
    put,
    again: () => lab(t, more, { folder, needs, aged }),
    here: () => blobs.node.list().map(({ cid }) => cid),
  };
}

test('garbage collection deletes expired blobs but keeps live, pinned and recent ones [full]', async (t) => {
  const first = lab(t);
  const old = 2 * RETENTION_MS;
  const [gone, pinned, live, ended, member, young] = await Promise.all(
    ['gone', 'pinned', 'live', 'ended', 'member', 'young'].map((text) =>
      first.put(text, text === 'young' ? 0 : old),
    ),
  );
  const tree = await first.put(
    encodeTree([{ path: 'a', cid: member!, size: 6, executable: false }]),
    old,
  );
  first.needs
    .set(live!, { live: true })
    .set(tree, { live: true, tree: true })
    .set(ended!, { finishedAt: Date.now() - RETENTION_MS / 2 });
  await first.node.pin(pinned!, true);
  const second = first.again();
  const standings = {
    [gone!]: 'expired',
    [pinned!]: 'pinned',
    [live!]: 'live',
    [ended!]: 'kept',
    [member!]: 'live',
    [tree]: 'live',
    [young!]: 'kept',
  };
  assert.deepEqual(Object.fromEntries(await second.node.standings()), standings);
  const dry = await second.node.gc(true);
  assert.deepEqual(
    dry.removed.map(({ blob }) => blob.cid),
    [gone],
  );
  assert.equal(second.here().length, 7);
  const swept = await second.node.gc(false);
  assert.deepEqual([swept.removed.map(({ blob }) => blob.cid), swept.bytes], [[gone], 4]);
  assert.equal(existsSync(second.store.fileOf(wholeFile(gone!))), false);
  await second.node.pin(pinned!, false);
  assert.deepEqual(
    (await second.again().node.gc(false)).removed.map(({ blob }) => blob.cid),
    [pinned],
  );
});

test("a deleted run's file list stays as long as its files, so that they expire early too", async (t) => {
  const first = lab(t);
  const member = await first.put('member');
  const list = encodeTree([{ path: 'a', cid: member, size: 6, executable: false }]);
  first.needs.set(await first.put(list, 2 * RECENT_MS), { tree: true, removed: true });
  assert.deepEqual((await first.again().node.gc(false)).removed, []);
  for (const cid of first.here())
    utimesSync(first.store.fileOf(wholeFile(cid)), (Date.now() - 2 * RECENT_MS) / 1000, SEAL);
  assert.equal((await first.again().node.gc(false)).removed.length, 2);
});

test("reusing a deleted run's file in a new list keeps it like an upload", async (t) => {
  const first = lab(t);
  const cid = await first.put('member', 2 * RECENT_MS);
  first.needs.set(cid, { removed: true });
  const { node, blobs } = first.again();
  const list = await node.putList([{ path: 'a', cid, executable: false }]);
  assert.deepEqual((await node.gc(false)).removed, []);
  assert.ok(blobs.isOffered(list.cid));
});

test("reusing a deleted run's content protects an upload, but not a module's output", async (t) => {
  const { node, blobs, put } = lab(t);
  const output = await node.put(Readable.from([Buffer.from('output')]), { isOutput: true });
  assert.equal(blobs.isOffered(await put('upload')), true);
  assert.equal(blobs.isOffered(output.cid), false);
});

test('pinning a file list also pins every file in it', async (t) => {
  const first = lab(t);
  const member = await first.put('member', 2 * RETENTION_MS);
  const tree = await first.put(
    encodeTree([{ path: 'a', cid: member, size: 6, executable: false }]),
    2 * RETENTION_MS,
  );
  await first.node.pin(tree, true);
  const second = first.again();
  assert.equal((await second.node.gc(false)).removed.length, 0);
  await second.node.pin(tree, false);
  assert.equal((await first.again().node.gc(false)).removed.length, 2);
});

test("garbage collection keeps a list's files if the list is pinned during collection", async (t) => {
  let asked = (): void => undefined;
  const first = lab(t, {
    read: (_query, _argument, done) => (
      asked(),
      setImmediate(() => done(undefined, { cell: 'cell', founded: 1, needs: [] }))
    ),
  });
  const member = await first.put('member', 2 * RETENTION_MS);
  const tree = await first.put(
    encodeTree([{ path: 'a', cid: member, size: 6, executable: false }]),
    2 * RETENTION_MS,
  );
  const second = first.again();
  let pinning: Promise<unknown> | undefined;
  asked = () => void (pinning = second.node.pin(tree, true));
  assert.deepEqual((await second.node.gc(false)).removed, []);
  await pinning;
  asked = () => undefined;
  assert.deepEqual((await second.node.gc(false)).removed, []);
  rmSync(second.store.fileOf(wholeFile(tree)));
  assert.deepEqual(
    [
      second
        .again()
        .node.list()
        .map(({ pinned }) => pinned),
      existsSync(second.store.fileOf(pinFile(tree))),
    ],
    [[false], false],
    'a pin goes with its file',
  );
});

test('garbage collection aborts if a required file list is missing', async (t) => {
  const first = lab(t);
  const member = await first.put('member', 2 * RETENTION_MS);
  const tree = await first.put(
    encodeTree([{ path: 'a', cid: member, size: 6, executable: false }]),
    2 * RETENTION_MS,
  );
  first.needs.set(tree, { live: true, tree: true });
  rmSync(first.store.fileOf(wholeFile(tree)));
  const second = first;
  await assert.rejects(
    second.node.gc(false),
    (error) => isSkeinError(error, 'BLOB_STORE_FAILED') && error.message.includes(tree),
  );
  assert.ok(second.here().includes(member));
  await assert.rejects(
    second.node.gc(false),
    (error) => isSkeinError(error, 'BLOB_STORE_FAILED') && error.message.includes(tree),
    'nor the next one, while it is fetched again',
  );
  second.needs.clear();
  await second.node.gc(false);
});

test('evicts least recently used blobs, but never one that was just used', async (t) => {
  const first = lab(t, { quota: { bytes: 1000 } });
  const a = await first.put(new Uint8Array(400).fill(1), 3 * RECENT_MS);
  const b = await first.put(new Uint8Array(400).fill(2), 2 * RECENT_MS);
  const second = first.again();
  const c = await second.put(new Uint8Array(400).fill(3));
  assert.deepEqual(second.here().toSorted(), [b, c].toSorted());
  assert.equal(existsSync(second.store.fileOf(wholeFile(a))), false);
  await assert.rejects(
    second.put(new Uint8Array(700).fill(4)),
    (error) =>
      isSkeinError(error, 'BLOB_DISK_FULL') && /the quota is 1000 bytes/.test(error.message),
  );
  assert.deepEqual(second.here().toSorted(), [b, c].toSorted(), 'nothing in vain');
  assert.deepEqual(readdirSync(join(second.store.path, 'new')), []);
});

/** Evicts as after an execution has filled the disk, and its removed files have left `free` bytes. */
function evictForExecution(
  t: TestContext,
  { store, housekeeper }: Lab,
  free: number,
): Promise<boolean> {
  t.mock.method(store, 'diskSpace', (done: BlobDone<DiskSpace>) =>
    done(undefined, { free, total: 10_000 }),
  );
  return new Promise((done) => run(housekeeper.evictForExecution(), { done }));
}

test('evicts as many bytes of the oldest copies as an execution wrote before the disk was full', async (t) => {
  const first = lab(t, { quota: { bytes: 2000 } });
  await first.put(new Uint8Array(400).fill(1), 4 * RECENT_MS);
  await first.put(new Uint8Array(400).fill(2), 3 * RECENT_MS);
  const newest = await first.put(new Uint8Array(400).fill(3), 2 * RECENT_MS);
  const second = first.again();
  assert.equal(await evictForExecution(t, second, 750), true);
  assert.deepEqual(second.here(), [newest]);
});

test('evicts all old copies for a larger execution, but no live or recently used blob', async (t) => {
  const first = lab(t, { quota: { bytes: 2000 } });
  const live = await first.put(new Uint8Array(400).fill(1), 4 * RECENT_MS);
  await first.put(new Uint8Array(400).fill(2), 3 * RECENT_MS);
  const recent = await first.put(new Uint8Array(400).fill(3));
  first.needs.set(live, { live: true });
  const second = first.again();
  assert.equal(await evictForExecution(t, second, 5000), true);
  assert.equal(await evictForExecution(t, second, 5000), false, 'nothing is left to evict');
  assert.deepEqual(second.here().toSorted(), [live, recent].toSorted());
});

test('a full blob store rejects new outputs instead of evicting blobs that are in use', async (t) => {
  const first = lab(t, { quota: { bytes: 1000 } });
  const live = await first.put(new Uint8Array(800).fill(1), 3 * RECENT_MS);
  first.needs.set(live, { live: true });
  const second = first.again();
  const file = join(second.store.path, 'left');
  writeFileSync(file, new Uint8Array(500));
  await assert.rejects(moveFilesIn(second.store, [file]), (error) =>
    isSkeinError(error, 'BLOB_DISK_FULL'),
  );
  assert.deepEqual(second.here(), [live]);
});

test('a refused output has its size in the error, and does not keep a smaller one out', async (t) => {
  const first = lab(t, { quota: { bytes: 1000 } });
  await first.put(new Uint8Array(800).fill(1), 3 * RECENT_MS);
  const { store } = first.again();
  const output = (name: string, size: number): string => {
    writeFileSync(join(store.path, name), new Uint8Array(size));
    return join(store.path, name);
  };
  const large = [output('a', 100), output('b', 1200), output('equal', 1200), output('c', 50)];
  await assert.rejects(moveFilesIn(store, large), { data: { totalBytes: 1350 } });
  assert.equal((await moveFilesIn(store, [output('small', 500)]))[0]!.size, 500);
});

test('garbage collection removes nothing if the cell does not respond', async (t) => {
  const silent: HousekeeperInit['read'] = (_query, _argument, done) =>
    done(new SkeinError('NO_LEADER', 'nobody leads'));
  const first = lab(t, { read: silent, quota: { bytes: 1000 } });
  const old = await first.put(new Uint8Array(800), 3 * RETENTION_MS);
  const second = first.again();
  await assert.rejects(second.node.gc(false), (error) => isSkeinError(error, 'NO_LEADER'));
  await assert.rejects(second.put(new Uint8Array(500).fill(1)), (error) =>
    isSkeinError(error, 'BLOB_DISK_FULL'),
  );
  assert.deepEqual(second.here(), [old]);
  assert.deepEqual([...(await second.node.standings())], []);
});

test('garbage collection removes nothing after a malformed response [full]', async (t) => {
  const needs = [null, 7, [[0]], [[99, true, 0, false]], [['0', true, 0, false]]].map((wrong) => ({
    cell: 'cell',
    founded: 1,
    needs: wrong,
  }));
  for (const answer of [
    null,
    7,
    [],
    { cell: '', founded: 1, needs: [] },
    { cell: 'cell', needs: [] },
    ...needs,
  ] as Json[]) {
    const first = lab(t, { read: (_query, _argument, done) => done(undefined, answer) });
    await first.put('old', 3 * RETENTION_MS);
    await assert.rejects(first.again().node.gc(false), (error) =>
      isSkeinError(error, 'FRAME_INVALID'),
    );
    assert.equal(first.here().length, 1);
  }
});

test('garbage collection keeps blobs that were stored before the cell was created', async (t) => {
  const founded = { at: Date.now() };
  const read: HousekeeperInit['read'] = (_query, _argument, done) =>
    setImmediate(() => done(undefined, { cell: 'cell', founded: founded.at, needs: [] }));
  const first = lab(t, { read, quota: { bytes: 1000 } });
  const old = await first.put(new Uint8Array(800), 3 * RETENTION_MS);
  const second = first.again();
  assert.deepEqual(Object.fromEntries(await second.node.standings()), { [old]: 'kept' });
  assert.deepEqual((await second.node.gc(false)).removed, []);
  await assert.rejects(second.put(new Uint8Array(500).fill(1)), (error) =>
    isSkeinError(error, 'BLOB_DISK_FULL'),
  );
  founded.at = Date.now() - 4 * RETENTION_MS;
  assert.deepEqual(
    (await first.again().node.gc(false)).removed.map(({ blob }) => blob.cid),
    [old],
  );
});

test('garbage collection removes nothing if the node changes cells midway', async (t) => {
  let cell = 0;
  const first = lab(t, {
    read: (_query, _argument, done) =>
      setImmediate(() => done(undefined, { cell: String(++cell), founded: 1, needs: [] })),
  });
  for (let i = 0; i < NEEDS_PER_QUERY_MAX + 1; i += 1) {
    const file = first.store.fileOf(
      wholeFile(cidOf('raw', createHash('sha256').update(String(i)).digest())),
    );
    writeFileSync(file, String(i));
    utimesSync(file, (Date.now() - 2 * RETENTION_MS) / 1000, SEAL);
  }
  await assert.rejects(first.again().node.gc(false), /joined another cell/);
  assert.equal(first.again().here().length, NEEDS_PER_QUERY_MAX + 1);
});

test('garbage collection keeps outputs that are not yet committed, regardless of age', async (t) => {
  const unrecorded: BlobRef[] = [];
  const first = lab(t, { unrecorded: () => unrecorded });
  const member = await first.put('member', 2 * RETENTION_MS);
  const tree = await first.put(
    encodeTree([{ path: 'a', cid: member, size: 6, executable: false }]),
    2 * RETENTION_MS,
  );
  unrecorded.push({ cid: tree, tree: true });
  assert.deepEqual((await first.again().node.gc(false)).removed, []);
  unrecorded.pop();
  assert.equal((await first.again().node.gc(false)).removed.length, 2);
});

test('garbage collection passes never overlap, even if one is requested just as another ends', async (t) => {
  let asking = 0;
  let most = 0;
  const read: HousekeeperInit['read'] = (_query, _argument, done) => {
    most = Math.max(most, ++asking);
    setImmediate(() => {
      asking--;
      done(undefined, { cell: 'cell', founded: 1, needs: [] });
    });
  };
  const first = lab(t, { read });
  await first.put('one');
  const sweep = (then: () => void): void =>
    first.housekeeper.sweeper.sweep({ dryRun: true, bytes: 0 }, then);
  await new Promise<void>((resolve) => {
    // The third sweep is requested just as the first ends, before the second has begun.
    sweep(() => sweep(() => sweep(resolve)));
    sweep(() => undefined);
  });
  assert.equal(most, 1);
});

test('garbage collection handles more blobs than fit in one query [full]', async (t) => {
  const first = lab(t);
  const cids: Cid[] = [];
  for (let i = 0; i < NEEDS_PER_QUERY_MAX + 5; i += 1) {
    // Write the files directly, because `put` would sync each one.
    const cid = cidOf('raw', createHash('sha256').update(String(i)).digest());
    const file = first.store.fileOf(wholeFile(cid));
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, String(i));
    utimesSync(file, (Date.now() - 2 * RETENTION_MS) / 1000, SEAL);
    cids.push(cid);
  }
  for (const cid of [cids[0]!, cids[NEEDS_PER_QUERY_MAX + 2]!])
    first.needs.set(cid, { live: true });
  const second = first.again();
  assert.equal((await second.node.gc(false)).removed.length, cids.length - 2);
  assert.equal(second.here().length, 2);
});
