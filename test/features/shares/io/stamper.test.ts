/** How often checksums read a file, on file systems whose types are simulated. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { ShareView } from '../../../../src/features/shares/io/reader/share-view.ts';
import { Stamper } from '../../../../src/features/shares/io/reader/stamper.ts';

const skip = process.platform !== 'linux' && 'needs Linux';
const [NFS, FUSE] = [0x6969n, 0x65735546n];
const LARGE = 16 * 1024 * 1024;

function lab(t: TestContext, type: bigint, size: number) {
  const root = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'skein-share-')));
  const file = join(root, 'a');
  const write = (byte: number): void => {
    fs.writeFileSync(file, Buffer.alloc(size, byte));
    fs.utimesSync(file, 1000.5, 1000.5);
  };
  write(1);
  t.mock.method(fs, 'statfsSync', () => ({ type }));
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
    fs.rmSync(root, { recursive: true });
  });
  const { mock } = t.mock.method(ShareView.prototype, 'read');
  const stamper = (signal = t.signal): Stamper =>
    new Stamper(new ShareView({ root, mountPoint: '', mountId: '', unmounted: new Map() }, signal));
  const share = { name: 'lab', path: 'a', checksum: true } as const;
  return {
    file,
    write,
    reads: () => mock.callCount(),
    check: (signal?: AbortSignal) => stamper(signal).stamp({ share, paths: [''] }),
    list: (checksum = true) => stamper().list([{ ...share, type: 'file', checksum }]),
  };
}

test('checks share one reading of a large file until it changes [full]', { skip }, async (t) => {
  const { write, reads, check, list } = lab(t, NFS, LARGE);
  const [first] = await Promise.all([check(), check(), check()]);
  assert.deepEqual([await check(), reads()], [first, 1]);
  await list();
  assert.equal(reads(), 2);
  write(2);
  const [cancelled, second] = await Promise.all([check(AbortSignal.abort()), check()]);
  assert.ok('problem' in cancelled && 'files' in second);
  assert.notDeepEqual(second, first);
});

test('a small file is remembered once the clock has ticked [full]', { skip }, async (t) => {
  const { reads, check } = lab(t, NFS, 1);
  await check();
  // The file system's clock must tick.
  await sleep(30);
  await check();
  await check();
  assert.equal(reads(), 2);
});

test('every check reads a file that may have no change time [full]', { skip }, async (t) => {
  const { reads, check } = lab(t, FUSE, LARGE);
  await check();
  await check();
  assert.equal(reads(), 2);
});

test('a listing does not trust the times that an NFS client caches [full]', { skip }, async (t) => {
  const { file, list } = lab(t, NFS, 1);
  const before = await list(false);
  const cached = fs.lstatSync(file, { bigint: true });
  t.mock.method(fs, 'lstatSync', (path: string) =>
    path === file ? cached : fs.statSync(path, { bigint: true }),
  );
  syncBuiltinESMExports();
  fs.appendFileSync(file, 'more');
  assert.notDeepEqual(await list(false), before);
});

test('the stamp of a file covers the indexes beside it [full]', { skip }, async (t) => {
  const { file, list } = lab(t, FUSE, 1);
  const listings = new Set([JSON.stringify(await list())]);
  for (const suffix of ['.fai', '.fai', '.dict', '.gz', 'b.fai']) {
    fs.appendFileSync(file + suffix, 'x');
    listings.add(JSON.stringify(await list()));
  }
  assert.equal(listings.size, 4);
});

test('an index that is a broken symlink counts as absent [full]', { skip }, async (t) => {
  const { file, list } = lab(t, FUSE, 1);
  const alone = await list();
  fs.symlinkSync('target', `${file}.bai`);
  fs.symlinkSync('a.csi', `${file}.csi`);
  assert.deepEqual(await list(), alone);
  fs.writeFileSync(join(file, '../target'), 'x');
  assert.match(JSON.stringify(await list()), /sidecars/);
});

test('finds indexes in a directory that cannot be listed [full]', { skip }, async (t) => {
  const { file, list } = lab(t, FUSE, 1);
  for (const suffix of ['.bai', '.HDR']) fs.writeFileSync(file + suffix, 'x');
  const listed = await list();
  // Permissions do not apply to root.
  t.mock.method(ShareView.prototype, 'children', () => {
    throw Object.assign(new Error('permission denied'), { code: 'EACCES' });
  });
  assert.deepEqual(await list(), listed);
});
