import assert from 'node:assert/strict';
import {
  chmodSync,
  closeSync,
  existsSync,
  fstatSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';
import { DirectoryPool } from '../../../src/executor/workdir/directory-pool.ts';
import {
  makeExecutionDirectory,
  removeExecutionDirectory,
} from '../../../src/executor/workdir/working-directory.ts';
import { temporaryFolder, until } from '../harness.ts';

async function gone(folder: string): Promise<void> {
  while (readdirSync(folder).length > 0) await new Promise((resolve) => setImmediate(resolve));
}

test("deletes a module's context files immediately, and its directories soon after", async () => {
  const root = mkdtempSync(join(tmpdir(), 'skein-work-'));
  const folders = ['empty', 'filled', 'removed', 'read-only'].map((name) =>
    makeExecutionDirectory(join(root, name), '{"token":"secret"}'),
  );
  const [, filled, removed, readOnly] = folders;
  writeFileSync(join(filled!.work, 'result'), 'x');
  writeFileSync(join(filled!.path, 'command.sh'), 'echo secret');
  rmSync(removed!.inputs, { recursive: true });
  mkdirSync(join(readOnly!.work, 'cache'));
  writeFileSync(join(readOnly!.work, 'cache', 'package'), 'x');
  chmodSync(join(readOnly!.work, 'cache'), 0o500);
  for (const { path } of folders) removeExecutionDirectory(path);
  for (const { path } of folders)
    for (const name of ['params.json', 'command.sh', 'output'])
      assert.equal(existsSync(join(path, name)), false);
  await gone(root);
  rmSync(root, { recursive: true });
});

test('a pooled directory is reused only if it has not been modified [full]', async (t) => {
  const root = temporaryFolder(t);
  const removed: string[] = [];
  const spare = new DirectoryPool(['in'], (path) => removed.push(path));
  const made = (name: string): string => {
    mkdirSync(join(root, name, 'in'), { recursive: true, mode: 0o700 });
    return join(root, name);
  };
  spare.learn(made('first'));
  const changes: Record<string, (path: string) => void> = {
    file: (path) => writeFileSync(join(path, '.left'), ''),
    input: (path) => writeFileSync(join(path, 'in', 'left'), ''),
    open: (path) => chmodSync(path, 0o755),
    closed: (path) => chmodSync(join(path, 'in'), 0o500),
    gone: (path) => rmSync(path, { recursive: true }),
    link: (path) => {
      rmSync(join(path, 'in'), { recursive: true });
      symlinkSync(join(root, 'first', 'in'), join(path, 'in'));
    },
  };
  for (const [name, change] of Object.entries(changes)) {
    change(made(name));
    spare.give(join(root, name));
    assert.equal(spare.take(join(root, 'next')), false, name);
    assert.deepEqual(removed.splice(0), [join(root, name)]);
  }
  const { ino } = statSync(made('clean'));
  spare.give(join(root, 'clean'));
  assert.ok(spare.take(join(root, 'next')));
  assert.equal(statSync(join(root, 'next')).ino, ino);
  spare.give(made('unwanted'));
  assert.ok(await until(() => removed.length > 0));
  assert.equal(spare.take(join(root, 'last')), false);
});

test('input directories can be reused, but working directories cannot', async (t) => {
  const root = temporaryFolder(t);
  for (const isAbandoned of [true, false]) {
    const { path, work, inputs } = makeExecutionDirectory(join(root, `old-${isAbandoned}`), '{}');
    // Keep the directories open, so that their inode numbers cannot be reused.
    const held = [work, inputs].map((folder) => openSync(folder, 'r'));
    t.after(() => held.forEach((fd) => closeSync(fd)));
    removeExecutionDirectory(path, isAbandoned);
    while (existsSync(work) || process.getActiveResourcesInfo().includes('FSReqPromise'))
      await new Promise((resolve) => setImmediate(resolve));
    const next = makeExecutionDirectory(join(root, `new-${isAbandoned}`), '{}');
    assert.deepEqual(
      [next.work, next.inputs].map(
        (folder, at) => statSync(folder).ino === fstatSync(held[at]!).ino,
      ),
      [false, isAbandoned],
    );
  }
});
