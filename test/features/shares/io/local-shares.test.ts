import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { LocalShares } from '../../../../src/features/shares/io/local-shares.ts';
import { currentMounts } from '../../../../src/features/shares/io/mounts.ts';
import { withDirectoriesMark } from '../../../../src/core/cell/spec/shares/share-selection.ts';
import { findFiles } from '../../../../src/pipeline/files/params/find-files.ts';
import type { Stamps } from '../../../../src/ports/shares.ts';
import { BLOB_BYTES_MAX } from '../../../../src/protocol/limits.ts';
import { decodeTree } from '../../../../src/protocol/blobs/tree-codec.ts';
import { until } from '../../../e2e/support/until.ts';
import { cidOfText } from '../../../../src/features/shares/io/reader/text-cid.ts';
import { cidOf } from '../../../../src/protocol/blobs/cid.ts';

const skip = process.platform !== 'linux' && 'needs Linux';

function directory(t: TestContext, files: readonly string[]): string {
  const root = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'skein-share-')));
  fs.chmodSync(root, 0o755);
  t.after(() => fs.rmSync(root, { recursive: true, force: true }));
  for (const file of files) {
    fs.mkdirSync(dirname(join(root, file)), { recursive: true });
    fs.writeFileSync(join(root, file), 'one');
    fs.utimesSync(join(root, file), 1000.5, 1000.5);
  }
  return root;
}

function open(t: TestContext, ...args: Parameters<LocalShares['start']>) {
  const shares = new LocalShares();
  shares.start(...args);
  t.after(() => shares.stop());
  const list = async (path: string, checksum = false) => {
    const queries = [{ name: 'lab', path, type: 'files', checksum }] as const;
    const result = (await shares.request('lab', { type: 'list', queries }))[0]!;
    if ('problem' in result) throw new Error(result.problem);
    assert.ok('tree' in result);
    return { share: result.tree.share!, files: decodeTree(result.list), ...result.tree.leftOut };
  };
  const paths = async (path: string) => (await list(path)).files.map((file) => file.path);
  return { shares, list, paths };
}

test('a stamp is spelled as multiformats spells a CID', () => {
  for (let at = 0; at < 200; at++)
    assert.equal(cidOfText(`é${at}`), cidOf('raw', hash('sha256', `é${at}`, 'buffer')));
});

test('selects the same files as a local parameter [full]', { skip }, async (t) => {
  const names = 'a.txt B.txt é.txt [1].txt .dot ._a.txt Thumbs.db s/c.txt s/d/e.mov @eaDir/x.txt';
  const root = directory(
    t,
    names.split(' ').map((name) => `in/${name}`),
  );
  fs.symlinkSync('s', join(root, 'in/link'));
  fs.symlinkSync('a.txt', join(root, 'in/alias.txt'));
  const { shares, list, paths } = open(t, { lab: root });
  const patterns =
    'in in/* in/** **/*.txt in/*/c.txt in/{a,B,z}.txt in/.* in/[1].txt in/link/* */Thumbs.db in/link';
  for (const pattern of ['', ...patterns.split(' ')]) {
    const local = await findFiles([pattern], root, 'files', true);
    const { share, files } = await list(pattern);
    assert.deepEqual(
      files.map(({ path }) => path),
      local.files.map(({ path }) => path).sort(),
      pattern,
    );
    const requests = [{ share }, { share, paths: files.map(({ path }) => path) }];
    for (const again of (await new Promise<unknown>((done) =>
      shares.stamp(requests, done),
    )) as Stamps[])
      assert.deepEqual(
        'files' in again && again.files.map(({ cid }) => cid),
        files.map(({ cid }) => cid),
      );
  }
  fs.writeFileSync(join(root, 'in/s/d/.skein-1'), '');
  for (const pattern of ['in/s/d', 'in/s/d/{*,.*}', 'in/s/d/{e.mov,.skein-1}'])
    assert.deepEqual(await paths(pattern), ['e.mov']);
  await assert.rejects(list('in/*dot'), /matches no files; it leaves out hidden files/);
});

test('a matching directory brings its files, hidden ones too [full]', { skip }, async (t) => {
  const names = 'a.txt .b x.zarr/0 x.zarr/.zattrs v1/c v2/d/e v3 [id]/f [g].txt'.split(' ');
  const root = directory(
    t,
    names.map((name) => `in/${name}`),
  );
  const { list, paths } = open(t, { lab: root });
  for (const pattern of 'in/* in/*.zarr in/v[1-3] in/{v1,a.txt} */v2 in/[id] in/[g].txt'.split(
    ' ',
  )) {
    const local = await findFiles([pattern], root, 'files');
    const { share, files } = await list(withDirectoriesMark(pattern));
    assert.deepEqual(
      files.map(({ path }) => path),
      local.files.map(({ path }) => path).sort(),
      pattern,
    );
    const again = await list([share.path, ...(share.patterns ?? [])].filter(Boolean).join('/'));
    assert.deepEqual(again.files, files, pattern);
  }
  assert.deepEqual(await paths(withDirectoriesMark('in/*.zarr')), ['x.zarr/.zattrs', 'x.zarr/0']);
  assert.deepEqual((await list(withDirectoriesMark('in/*.txt'))).share.patterns, ['*.txt']);
});

test('names what it leaves out, such as the recycle bin of a NAS [full]', { skip }, async (t) => {
  const names = 'a.db .b.db Thumbs.db desktop.ini #recycle/old.db .snapshot/1/a.db .closed/x';
  const root = directory(t, names.split(' '));
  fs.symlinkSync('/', join(root, '.closed/out'));
  const { list, paths } = open(t, { lab: root });
  assert.deepEqual(await paths('**/*.db'), ['a.db']);
  assert.deepEqual(await paths('#recycle/*'), ['old.db']);
  assert.equal((await list('*.db')).system, '`Thumbs.db`');
  assert.match((await list('**/*.db')).system!, /#recycle.*Thumbs/);
  for (const pattern of ['**/*.db', '{*/out/*,*.db}'])
    assert.match((await list(pattern)).hidden!, /hidden files: ".b.db" \(/);
  assert.deepEqual(Object.keys(await list('{a*,.b*}')), ['share', 'files']);
  await assert.rejects(list('*.ini'), /matches no files; it leaves out system files: `desktop/);
});

test('lists snapshots and deleted NFS files only by name [full]', { skip }, async (t) => {
  const deleted = '.nfs000000000002000700000001';
  const names = ['a', '.nfsrc', deleted, 'd/.nfs.20051025.4c1a', '.snapshot/1/a', 'd/.zfs/1/a'];
  const { list, paths } = open(t, { lab: directory(t, names) });
  assert.deepEqual(await paths(''), ['.nfsrc', 'a']);
  assert.deepEqual(await paths('{**/.*,.*/**}'), ['.nfsrc']);
  assert.deepEqual(await paths('.snapshot/1'), ['a']);
  assert.deepEqual(await paths('*/.zfs/*/*'), ['d/.zfs/1/a']);
  assert.match((await list('')).system!, /\.snapshot/);
  assert.equal((await list('**/a')).system ?? '', '');
});

test('names an index beside the selected files [full]', { skip }, async (t) => {
  const { shares } = open(t, { lab: directory(t, ['in/a.bam', 'in/b.bam', 'in/b.bam.bai']) });
  const queries = ['in/*.bam', 'in/a*'].map(
    (path) => ({ name: 'lab', path, type: 'files', checksum: false }) as const,
  );
  const listed = await shares.request('lab', { type: 'list', queries });
  assert.deepEqual(
    listed.map((one) => 'tree' in one && one.tree.sidecar),
    ['in/b.bam.bai', undefined],
  );
});

test('a stamp follows the file, and not the path of the mount [full]', { skip }, async (t) => {
  const root = directory(t, ['a', 'b']);
  const { list } = open(t, { lab: root });
  assert.deepEqual(await open(t, { lab: directory(t, ['a']) }).list('a'), await list('a'));
  const file = join(root, 'a');
  const stamps = () =>
    Promise.all([false, true].map(async (sum) => (await list('a', sum)).files[0]!.cid));
  const changes = async (content: string, time: number) => {
    const before = await stamps();
    fs.writeFileSync(file, content);
    fs.utimesSync(file, time, time);
    return (await stamps()).map((cid, at) => cid !== before[at]);
  };
  assert.deepEqual(await changes('two', 1000.5), [false, true]);
  assert.deepEqual(await changes('two', 1000.501), [true, false]);
  assert.deepEqual(await changes('three', 1000.501), [true, true]);
  fs.truncateSync(file, 3 * BLOB_BYTES_MAX);
  assert.equal((await list('a')).files[0]!.size, 3 * BLOB_BYTES_MAX);
});

test('refuses paths that leave the share or cannot be read [full]', { skip }, async (t) => {
  const outer = directory(t, ['other/x', 'lab/in/x', 'lab/p/open/x', 'lab/p/closed/x', 'lab/l/x']);
  const root = join(outer, 'lab');
  fs.symlinkSync('../../other', join(root, 'in/out'));
  fs.symlinkSync('.', join(root, 'l/loop'));
  const nobody = { name: 'nobody', uid: 65_534, gid: 65_534, groups: [], home: '/' };
  const { shares, list } = open(t, { lab: root }, process.getuid!() === 0 ? nobody : undefined);
  for (const path of [
    'in',
    'in/out',
    'in/out/x',
    'in/out/*',
    'in/{out,z}/x',
    '{..,z}/other/*',
    '..\\other\\*',
    `{${outer},z}/other/x`,
  ])
    await assert.rejects(list(path), /leaves? the share/, path);
  assert.deepEqual(await shares.request('lab', { type: 'read', path: 'in/out/x', bytesMax: 9 }), {
    problem: 'leaves the share through a symlink',
  });
  await assert.rejects(list('l'), /symlink to one of its parent/);
  fs.chmodSync(join(root, 'p/closed'), 0);
  for (const path of ['p', 'p/**', 'p/*/x', 'p/*/*'])
    await assert.rejects(list(path), /closed.*permission denied/, path);
  fs.chmodSync(join(root, 'p/closed'), 0o755);
});

test('a missing or empty directory is unavailable until it has a file [full]', async (t) => {
  const root = join(directory(t, []), 'lab');
  const { shares, list } = open(t, { lab: root });
  await assert.rejects(list('*'), { code: 'SHARE_UNAVAILABLE', message: /does not exist/ });
  fs.mkdirSync(root);
  fs.writeFileSync(join(root, '.DS_Store'), '');
  await assert.rejects(list('*'), { code: 'SHARE_UNAVAILABLE', message: /is empty/ });
  assert.equal(shares.root('lab'), undefined);
  fs.writeFileSync(join(root, '.skein-share'), '');
  assert.equal(await shares.check('lab'), root);
});

test('a hanging or lost mount takes only its own share away [full]', { skip }, async (t) => {
  if (spawnSync('bindfs', ['--version']).status !== 0) return t.skip('bindfs is not installed');
  const [server, lab] = [directory(t, ['real']), directory(t, [])];
  const bindfs = spawn('bindfs', ['-f', '--no-allow-other', server, lab], { stdio: 'ignore' });
  const exited = once(bindfs, 'exit');
  try {
    await until(
      'bindfs mounts or fails',
      () => bindfs.exitCode !== null || currentMounts().has(lab),
    );
    if (bindfs.exitCode !== null) return t.skip('FUSE mounts are not allowed here');
    const { shares, paths } = open(t, { lab, other: server }, undefined, 400);
    await until('both are available', () => ['lab', 'other'].every((name) => shares.root(name)));
    bindfs.kill('SIGSTOP');
    const hung = assert.rejects(paths('*'), /does not respond/);
    assert.equal(await shares.check('other'), server);
    await hung;
    assert.equal(shares.root('lab'), undefined);
    bindfs.kill('SIGCONT');
    await until('the share returns', () => shares.root('lab') !== undefined);
    assert.deepEqual(await paths('*'), ['real']);
    bindfs.kill('SIGTERM');
    await exited;
    fs.writeFileSync(join(lab, 'stray'), '');
    await assert.rejects(paths('*'), /is not mounted, although it was earlier/);
  } finally {
    bindfs.kill('SIGCONT');
    bindfs.kill('SIGTERM');
    await exited;
  }
});
