/** Tests how the single executable unpacks its files. */
import assert from 'node:assert/strict';
import {
  chmodSync,
  chownSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import os, { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { unpack } from '../../../src/cli/executable/unpack.ts';

const skip = process.platform === 'win32' && 'needs POSIX permissions';
const files = ['a.js', 'web/b.js', 'bin/tool'].map((path) => ({
  path,
  size: path.length,
  isExecutable: path === 'bin/tool',
}));
const contentOf = (path: string): Buffer => Buffer.from(path);

function scratch(t: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), 'skein-unpack-'));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

test('unpacking the executable again rewrites only missing and truncated files', { skip }, (t) => {
  const root = unpack(join(scratch(t), 'program'), files, contentOf);
  assert.equal(statSync(join(root, 'bin/tool')).mode & 0o777, 0o700);
  const { ino } = statSync(join(root, 'bin/tool'));
  rmSync(join(root, 'web'), { recursive: true });
  writeFileSync(join(root, 'a.js'), '');
  unpack(root, files, contentOf);
  for (const { path } of files) assert.equal(readFileSync(join(root, path), 'utf8'), path);
  assert.equal(statSync(join(root, 'bin/tool')).ino, ino);
});

test(
  'the executable refuses to unpack into a directory that other users can modify',
  { skip },
  (t) => {
    const [shared, link] = [join(scratch(t), 'shared'), join(scratch(t), 'link')];
    mkdirSync(shared);
    symlinkSync(shared, link);
    chmodSync(shared, 0o777);
    for (const parent of [shared, link])
      assert.throws(() => unpack(join(parent, 'program'), files, contentOf), /users can write to/);
    chmodSync(shared, 0o1777);
    assert.throws(() => unpack(shared, files, contentOf), /accessible to other users/);
    assert.deepEqual(readdirSync(shared), []);
    unpack(join(shared, 'program'), files, contentOf);
  },
);

test(
  'the executable refuses to unpack into a directory owned by another user or group',
  { skip: process.geteuid?.() !== 0 && 'needs root' },
  (t) => {
    const parent = scratch(t);
    chownSync(parent, 12_345, 0);
    assert.throws(() => unpack(join(parent, 'program'), files, contentOf), /another user/);
    chownSync(parent, 0, 12_345);
    chmodSync(parent, 0o770);
    assert.throws(() => unpack(join(parent, 'program'), files, contentOf), /a group can write to/);
    assert.deepEqual(readdirSync(parent), []);
  },
);

test(
  'the executable refuses to unpack into a directory writable by a shared primary group',
  { skip },
  (t) => {
    const parent = scratch(t);
    chmodSync(parent, 0o770);
    const user = { username: 'not-the-name-of-the-group', gid: statSync(parent).gid };
    const userInfo = t.mock.method(os, 'userInfo', () => user);
    syncBuiltinESMExports();
    t.after(() => {
      userInfo.mock.restore();
      syncBuiltinESMExports();
    });
    assert.throws(() => unpack(join(parent, 'program'), files, contentOf), /a group can write to/);
  },
);

test(
  'unpacks readable files for a module user, but only where no other user can write',
  { skip },
  (t) => {
    const umask = process.umask(0o022);
    t.after(() => process.umask(umask));
    const root = unpack(join(scratch(t), 'program'), files, contentOf, true);
    const modes = ['.', 'web', 'web/b.js'].map((path) => statSync(join(root, path)).mode & 0o777);
    assert.deepEqual(modes, [0o755, 0o755, 0o644]);
    chmodSync(root, 0o1777);
    assert.throws(() => unpack(root, files, contentOf, true), /accessible to other users/);
  },
);
