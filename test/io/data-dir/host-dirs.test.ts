/** Data directories in a home directory that several hosts share. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';
import { planService } from '../../../src/cli/commands/service/service-plan.ts';
import { acquireDataDir, type DataDir } from '../../../src/io/data-dir/data-dir.ts';
import {
  dataDirsOfAllHosts,
  knownDataDirs,
  rememberDataDir,
} from '../../../src/io/data-dir/known-dirs.ts';
import type { LockHost } from '../../../src/io/data-dir/lock-host.ts';

const home = mkdtempSync(join(tmpdir(), 'skein-'));
const env = { HOME: home, XDG_DATA_HOME: home };
const dirOf = (name: string): string => join(home, 'skein', name);
const removeHome = (): void => rmSync(home, { recursive: true, force: true });

const anser = { name: 'anser', machine: 'a', boot: 'a1' };
const branta = { name: 'branta', machine: 'b', boot: 'b1' };

/** Takes and releases a directory, like a node that starts and stops. */
async function visit(host: LockHost, dataDir?: string): Promise<DataDir> {
  const dir = await acquireDataDir({ env, host, dataDir });
  dir.release();
  return dir;
}

test('each host reuses its own data directory, even if a lower-numbered one is free', async (t) => {
  t.after(removeHome);
  const server = { name: 'files', machine: 'f', boot: 'f1', hasLocalDisk: true };
  const slots = [];
  for (const host of [anser, server, branta, { ...branta, boot: 'b2' }, server, anser])
    slots.push((await visit(host)).slot);
  assert.deepEqual(slots, [0, 1, 2, 2, 1, 0]);
  rmSync(dirOf('0'), { recursive: true });
  assert.equal((await visit(branta)).slot, 2);
  assert.equal((await visit(server)).slot, 1);
});

test('a data directory on a local disk is reused after the host name and machine ID change', async (t) => {
  t.after(removeHome);
  await visit({ ...anser, hasLocalDisk: true });
  const { slot, warnings } = await visit({ ...branta, hasLocalDisk: true });
  assert.deepEqual([slot, warnings], [0, []]);
});

test('a cloned host gets a separate data directory and a hint about renamed hosts', async (t) => {
  t.after(removeHome);
  await visit(anser);
  const clone = { ...branta, machine: anser.machine };
  assert.match((await visit(clone)).warnings.join(), /belongs to the host anser.*renamed/);
  for (const name of ['1', '0/node.host']) rmSync(dirOf(name), { recursive: true });
  assert.equal((await visit(clone)).slot, 0);
});

test('a container without a machine ID keeps its data directory under a new host name', async (t) => {
  t.after(removeHome);
  const pod = (name: string): LockHost => ({ name, machine: '', boot: name });
  await visit(pod('a'));
  assert.equal((await visit(pod('b'))).slot, 0);
  const running = await acquireDataDir({ env, host: pod('c'), dataDir: dirOf('0') });
  assert.equal((await visit(pod('d')).finally(() => running.release())).slot, 1);
  assert.equal((await visit(pod('d'))).slot, 1, 'a name that stays keeps its own directory');
  assert.equal((await visit(anser)).slot, 2);
});

test("a new host warns if it skips a stopped node's data directory", async (t) => {
  t.after(removeHome);
  const running = await acquireDataDir({ env, host: anser });
  assert.deepEqual((await visit(branta).finally(() => running.release())).warnings, []);
  const replacement = { name: 'cygnus', machine: 'c', boot: 'c1' };
  assert.match((await visit(replacement)).warnings.join(), /new node.*the host anser/);
});

test("a node rejects another host's default data directory but takes over a custom one with a warning", async (t) => {
  t.after(removeHome);
  await visit(anser, dirOf('0'));
  await assert.rejects(visit(branta, dirOf('0')), /belongs to the host anser/);
  await visit(anser, dirOf('volume'));
  assert.match(
    (await visit(branta, dirOf('volume'))).warnings.join(),
    /last used on the host anser/,
  );
});

test('a renamed or reinstalled host can reuse an explicit data directory', async (t) => {
  t.after(removeHome);
  for (const same of [{ name: anser.name }, { machine: anser.machine }]) {
    await visit(anser, dirOf('0'));
    const { warnings } = await visit({ ...branta, ...same }, dirOf('0'));
    assert.match(warnings.join(), /last used on the host anser/);
  }
});

test('the CLI and the system service use the first data directory that belongs to their host', async (t) => {
  await visit(anser);
  const own = await acquireDataDir({ env, isFirstNode: true });
  t.after(() => own.release());
  t.after(removeHome);
  await assert.rejects(acquireDataDir({ env, isFirstNode: true }), /Another process is using/);
  assert.deepEqual(knownDataDirs(env), [dirOf('1')]);
  const { command, dataDir } = await planService({ env, cwd: home }, {}, false);
  assert.deepEqual([command.slice(-2), dataDir], [['up', '--first-node'], dirOf('1')]);
  const elsewhere = join(home, 'only-on-anser');
  rememberDataDir(elsewhere, env);
  assert.deepEqual(dataDirsOfAllHosts(env), [dirOf('0'), dirOf('1'), elsewhere]);
});

test('a directory without a record belongs to the host that holds its lock', async (t) => {
  t.after(removeHome);
  const earlier = await acquireDataDir({ env, host: anser });
  rmSync(dirOf('0/node.host'));
  await assert.rejects(
    visit(branta, dirOf('0')).finally(() => earlier.release()),
    /host anser/,
  );
});
