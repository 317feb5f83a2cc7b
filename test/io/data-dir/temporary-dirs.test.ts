/** Which data directory a temporary node takes in a shared home, and when it deletes it. */
import assert from 'node:assert/strict';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { afterEach } from 'node:test';
import { KeptDirectories } from '../../../src/executor/workdir/kept-directories.ts';
import {
  acquireDataDir,
  type DataDir,
  type DataDirOptions,
} from '../../../src/io/data-dir/data-dir.ts';
import { knownDataDirs } from '../../../src/io/data-dir/known-dirs.ts';
import { thisHost, type LockHost } from '../../../src/io/data-dir/lock-host.ts';
import { DEFAULT_DATA_DIRS_MAX } from '../../../src/io/paths.ts';
import type { Basis } from '../../../src/start/basis.ts';
import { releaseDataDir } from '../../../src/start/release-data-dir.ts';

const home = mkdtempSync(join(tmpdir(), 'skein-'));
const env = { HOME: home, XDG_DATA_HOME: home };
const workDir = join(home, 'scratch', 'own');
const held: DataDir[] = [];

afterEach(() => {
  for (const dir of held.splice(0)) dir.release();
  rmSync(home, { recursive: true, force: true });
});

const hostNamed = (name: string): LockHost => ({ name, machine: name, boot: name });

async function start(options: DataDirOptions = {}): Promise<DataDir> {
  const dir = await acquireDataDir({ env, host: hostNamed('c1'), isTemporary: true, ...options });
  held.push(dir);
  return dir;
}

/** Returns the warnings. */
async function stop(
  dataDir: DataDir,
  { isHandedOver = true, key = 'given' } = {},
): Promise<string> {
  const warnings: string[] = [];
  const observer = { notify: ({ message }: { message: string }) => warnings.push(message) };
  const keys = { options: { key: 'given' }, key: { path: '' }, keyring: { key } };
  const basis = { dataDir, workDir, extras: { observer }, ...keys };
  await releaseDataDir(basis as unknown as Basis, isHandedOver);
  return warnings.join('\n');
}

test('temporary nodes on many hosts leave all numbered directories free [full]', async () => {
  for (let at = 0; at <= DEFAULT_DATA_DIRS_MAX; at++) await start({ host: hostNamed(`c${at}`) });
  assert.equal((await start({ isTemporary: false })).slot, 0);
});

test('after a complete hand-over, a node deletes its own directories and nothing else', async () => {
  const [dir, neighbour] = [await start(), await start()];
  const foreign = join(home, 'scratch', 'other');
  for (const path of [workDir, join(foreign, 'data')]) mkdirSync(path, { recursive: true });
  symlinkSync(foreign, join(workDir, 'link'), 'junction');
  assert.equal(await stop(dir), '');
  assert.deepEqual([dir.path, workDir, neighbour.path].filter(existsSync), [neighbour.path]);
  assert.deepEqual(readdirSync(foreign), ['data']);
});

test('without a complete hand-over, the next node on that host finds the directory', async () => {
  const dir = await start();
  assert.match(await stop(dir, { isHandedOver: false }), /the leader has not confirmed/);
  assert.notEqual((await start({ host: hostNamed('c2') })).path, dir.path);
  const again = await start({ host: { ...hostNamed('c1'), boot: 'later' } });
  assert.equal(again.path, dir.path);
  await stop(again);
  assert.ok(existsSync(dir.path), 'it may hold files of another cluster');
});

test('successive nodes use each leftover directory until it is handed over', async () => {
  const dirs = [await start(), await start(), await start()];
  for (const dir of dirs) dir.release();
  const [a, b, c] = dirs.map(({ path }) => path).toSorted();
  const used: string[] = [];
  for (const isHandedOver of [true, false, true, true, true]) {
    const dir = await start();
    used.push(dir.path);
    await stop(dir, { isHandedOver });
  }
  assert.deepEqual(used, [a, b, b, c, a]);
  const [stopped, killed] = [await start(), await start()];
  await stop(stopped);
  killed.release();
  assert.equal((await start()).path, killed.path);
});

test('keeps a directory that has audit entries, unknown files or a rotated key', async () => {
  for (const name of ['pending-audit.json', 'notes.txt']) {
    const dir = await start({ host: hostNamed(name) });
    writeFileSync(join(dir.path, name), '');
    assert.match(await stop(dir), new RegExp(`it contains ${name}`));
    assert.ok(existsSync(join(dir.path, name)));
  }
  const dir = await start();
  assert.match(await stop(dir, { key: 'rotated' }), /not in SKEIN_KEY/);
  assert.equal((await start()).path, dir.path);
});

test('keeps the working directories of --keep-failed', async () => {
  const dir = await start();
  const failed = join(workDir, 'failed');
  mkdirSync(failed, { recursive: true });
  const kept = new KeptDirectories(workDir, () => Promise.resolve(false)).keep(failed, 'run.a.0')!;
  assert.match(await stop(dir), /--keep-failed/);
  assert.ok(existsSync(kept));
  assert.equal((await start()).path, dir.path);
});

test("uses and keeps its host's existing numbered directory", async () => {
  await stop(await start({ isTemporary: false }));
  const dir = await start();
  await stop(dir);
  assert.deepEqual([dir.slot, existsSync(dir.path)], [0, true]);
});

for (const [which, options] of Object.entries({
  'that --data-dir names': { dataDir: join(home, 'named') },
  'on a local disk': { host: { ...hostNamed('c1'), hasLocalDisk: true } },
  'of a service': { isFirstNode: true },
}))
  test(`keeps a new directory ${which}`, async () => {
    const dir = await start(options);
    await stop(dir);
    assert.ok(existsSync(dir.path));
  });

test('commands find the temporary node of their own host', async () => {
  await start();
  const own = await start({ host: thisHost() });
  assert.deepEqual(knownDataDirs(env), [own.path]);
});
