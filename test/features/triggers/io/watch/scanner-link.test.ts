/** The scanner process, on local directories and on a FUSE mount that stands for a network share. */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import {
  ScannerLink,
  type OpenDirectory,
} from '../../../../../src/features/triggers/io/watch/scanner-link.ts';
import type { SettledFile } from '../../../../../src/features/triggers/io/watch/scanner.ts';
import { until } from '../../../../e2e/support/until.ts';
import { settingsOf, temporaryDirectory } from './watch-bench.ts';

function open(t: TestContext, link: ScannerLink, path: string): OpenDirectory {
  const directory = link.open(settingsOf(path, { settledMs: 0 }), 'n1');
  t.after(() => directory.close());
  return directory;
}

function nextFile(directory: OpenDirectory): Promise<SettledFile> {
  return until('a file', async () => (await directory.request({ type: 'scan' })).settled[0]);
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

test(
  'with a module user, the scanner reads only what that user can [full]',
  {
    skip: process.platform === 'linux' && process.geteuid!() === 0 ? false : 'needs root on Linux',
  },
  async (t) => {
    const link = new ScannerLink({ name: 'job', uid: 61_001, gid: 61_001, groups: [], home: '/' });
    const [shared, closed] = [temporaryDirectory(t), temporaryDirectory(t)];
    fs.chmodSync(shared, 0o755);
    fs.writeFileSync(join(shared, 'private'), 'key', { mode: 0o600 });
    fs.writeFileSync(join(closed, 'key'), 'key');
    const directory = open(t, link, shared);
    const file = await nextFile(directory);
    await assert.rejects(directory.request({ type: 'read', file, offset: 0 }), /permission denied/);
    const { problem } = await open(t, link, closed).request({ type: 'scan' });
    assert.match(problem, /permission denied/);
  },
);

test('the scanner process runs only while a directory is being watched, and is replaced if it dies [full]', async (t) => {
  const link = new ScannerLink();
  const path = temporaryDirectory(t);
  fs.writeFileSync(join(path, 'a'), 'text');
  assert.equal(link.pid, undefined);
  const lost = open(t, link, path);
  process.kill(link.pid!, 'SIGKILL');
  await assert.rejects(lost.request({ type: 'scan' }), /scanner process has ended/);
  assert.equal(lost.isOpen, false);

  const [first, second] = [open(t, link, path), open(t, link, path)];
  const pid = link.pid!;
  first.close();
  const bytes = await second.request({ type: 'read', file: await nextFile(second), offset: 0 });
  assert.equal(Buffer.from(bytes!).toString(), 'text');
  second.close();
  await until('the process ends', () => !isRunning(pid));
});

test('a hung network share does not block other watched directories, and can be unmounted afterwards [full]', async (t) => {
  if (spawnSync('bindfs', ['--version']).status !== 0) return t.skip('bindfs is not installed');
  const root = temporaryDirectory(t);
  const [server, share] = [join(root, 'server'), join(root, 'share')];
  for (const path of [server, share]) fs.mkdirSync(path);
  const bindfs = spawn('bindfs', ['-f', '--no-allow-other', server, share], { stdio: 'ignore' });
  const exited = once(bindfs, 'exit');
  const unmount = async (): Promise<void> => {
    bindfs.kill('SIGCONT');
    bindfs.kill('SIGTERM');
    await exited;
  };
  try {
    const isMounted = (): boolean => fs.statSync(share).dev !== fs.statSync(root).dev;
    await until('bindfs mounts or fails', () => bindfs.exitCode !== null || isMounted());
    if (bindfs.exitCode !== null) return t.skip('FUSE mounts are not allowed here');

    const link = new ScannerLink();
    const [mounted, local] = [open(t, link, share), open(t, link, server)];
    fs.writeFileSync(join(server, 'a'), 'text');
    const file = await nextFile(mounted);
    assert.equal(file.digest, (await nextFile(local)).digest);

    bindfs.kill('SIGSTOP');
    let answers = 0;
    // These are more requests than Node.js has threads by default.
    const hanging = Array.from({ length: 6 }, async () => {
      await open(t, link, share).request({ type: 'scan' });
      answers++;
    });
    fs.writeFileSync(join(server, 'b'), 'text');
    assert.equal((await nextFile(local)).path, 'b');
    await stat(server);
    assert.equal(answers, 0);
    bindfs.kill('SIGCONT');
    await Promise.all(hanging);

    await unmount();
    assert.deepEqual((await mounted.request({ type: 'scan' })).places, []);
    fs.writeFileSync(join(share, 'stray'), 'text');
    assert.notEqual((await nextFile(mounted)).place, file.place);
  } finally {
    await unmount();
  }
});
