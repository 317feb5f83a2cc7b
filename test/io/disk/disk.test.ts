import assert from 'node:assert/strict';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import test from 'node:test';
import { DirectoryDisk } from '../../../src/io/disk/disk.ts';
import { diskSpaceFromStatfs } from '../../../src/io/disk/disk-space.ts';
import { OPEN_FILES_MAX } from '../../../src/io/disk/file-handles.ts';
import { isDiskLow } from '../../../src/ports/disk.ts';
import { bytes, diskConformance, type DiskHarness } from '../../conformance/disk.ts';

function create(): DiskHarness & { readonly disk: DirectoryDisk } {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'skein-disk-'));
  const disk = new DirectoryDisk(folder);
  const opened = [disk];
  return {
    disk,
    settle: (call) => new Promise((resolve) => call(resolve)),
    reopen: () => {
      disk.close();
      const next = new DirectoryDisk(folder);
      opened.push(next);
      return next;
    },
    dispose: () => {
      for (const each of opened) each.close();
      fs.rmSync(folder, { recursive: true });
    },
  };
}

diskConformance('real', create);

test('the disk is idle only once a chain of changes has ended', async () => {
  const { disk, dispose } = create();
  disk.store('a', 0, bytes('x'), () =>
    disk.syncFolder(() => disk.rename('a', 'b', () => undefined)),
  );
  await disk.idle();
  assert.deepEqual(disk.list(), ['b']);
  dispose();
});

test('the storage directory and its files have owner-only permissions', async () => {
  const { disk, settle, dispose } = create();
  const inner = new DirectoryDisk(path.join(disk.path, 'cell'));
  await settle((done) => inner.writeAt('a', 0, bytes('x'), done));
  assert.equal(fs.statSync(inner.path).mode & 0o777, 0o700);
  assert.equal(fs.statSync(path.join(inner.path, 'a')).mode & 0o777, 0o600);
  inner.close();
  dispose();
});

test('does not list directories, sockets or symlinks as files', async () => {
  const { disk, dispose } = create();
  fs.mkdirSync(path.join(disk.path, 'folder'));
  fs.symlinkSync('nowhere', path.join(disk.path, 'link'));
  assert.deepEqual(disk.list(), []);
  dispose();
});

test(
  'disk storage limits the number of open files, and releases them all on close',
  { skip: process.platform !== 'linux' && 'counts open files in /proc' },
  async () => {
    const { disk, settle, dispose } = create();
    for (let i = 0; i < 3 * OPEN_FILES_MAX; i++)
      await settle((done) => disk.writeAt(`f${i}`, 0, bytes('x'), done));
    const open = (): number =>
      fs.readdirSync('/proc/self/fd').filter((fd) => linkOf(fd).startsWith(disk.path)).length;
    await until(() => open() <= OPEN_FILES_MAX);
    disk.close();
    await until(() => open() === 0);
    dispose();
  },
);

test(
  'a durable write uses O_DSYNC instead of a separate sync',
  { skip: process.platform !== 'linux' && 'reads in /proc how files are open' },
  async () => {
    const { disk, settle, dispose } = create();
    const calls: string[] = [];
    const { fdatasync } = fs;
    fs.fdatasync = ((fd, done) => (
      calls.push('fdatasync'),
      fdatasync(fd, done)
    )) as typeof fdatasync;
    await settle((done) => disk.store('a', 0, bytes('x'), done));
    fs.fdatasync = fdatasync;
    const open = fs.readdirSync('/proc/self/fd').filter((fd) => linkOf(fd).endsWith('/a'));
    const flags = open.map((fd) =>
      Number.parseInt(
        /flags:\s*(\d+)/.exec(fs.readFileSync(`/proc/self/fdinfo/${fd}`, 'utf8'))![1]!,
        8,
      ),
    );
    assert.deepEqual(calls, []);
    assert.equal(flags.length, 1);
    assert.ok((flags[0]! & fs.constants.O_DSYNC) !== 0);
    dispose();
  },
);

function linkOf(fd: string): string {
  try {
    return fs.readlinkSync(`/proc/self/fd/${fd}`);
  } catch {
    return '';
  }
}

/** Polls until a background close has finished. The test's own timeout is the limit. */
async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await new Promise((resolve) => setImmediate(resolve));
}

test('a failed disk write is reported to the caller', async () => {
  const { disk, settle, dispose } = create();
  fs.mkdirSync(path.join(disk.path, 'occupied'));
  const error = await settle((done) => disk.writeAt('occupied', 0, bytes('x'), done));
  assert.equal((error as NodeJS.ErrnoException).code, 'EISDIR');
  dispose();
});

test('a write to a concurrently deleted file is not reported as durable', async () => {
  const { disk, settle, dispose } = create();
  assert.equal(await settle((done) => disk.store('a', 0, bytes('x'), done)), undefined);
  fs.rmSync(path.join(disk.path, 'a'));
  const error = await settle((done) => disk.store('a', 1, bytes('y'), done));
  assert.match(String(error), /was deleted while the node was running/);
  dispose();
});

test('a file system without inode counts is not reported as full', () => {
  const stats = {
    type: 0,
    bsize: 4096,
    frsize: 4096,
    blocks: 1e6,
    bfree: 1e6,
    bavail: 1e6,
    ffree: 0,
  };
  const short = [0, 1e6].map((files) => isDiskLow(diskSpaceFromStatfs({ ...stats, files })));
  assert.deepEqual(short, [false, true]);
});

test('calculates free space from the fragment size if Node.js reports it', () => {
  const stats = { type: 0, bsize: 2 ** 20, blocks: 10, bfree: 3, bavail: 2, files: 0, ffree: 0 };
  assert.deepEqual(diskSpaceFromStatfs({ ...stats, frsize: 4096 }), { free: 8192, total: 40_960 });
  for (const without of [stats, { ...stats, frsize: 0 }])
    assert.equal(diskSpaceFromStatfs(without).free, 2 ** 21);
});

test('the size of a file system without a real limit stays a safe integer', () => {
  const blocks = 2 ** 43 - 1;
  const stats = {
    type: 0,
    bsize: 2 ** 20,
    blocks,
    bfree: blocks,
    bavail: blocks,
    files: 0,
    ffree: 0,
  };
  const { free, total } = diskSpaceFromStatfs(stats);
  assert.deepEqual([free, total], [Number.MAX_SAFE_INTEGER, Number.MAX_SAFE_INTEGER]);
});
