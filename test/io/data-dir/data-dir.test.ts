import assert from 'node:assert/strict';
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import os from 'node:os';
import path from 'node:path';
import test, { type TestContext } from 'node:test';
import { isSkeinError } from '../../../src/errors.ts';
import { acquireDataDir, type DataDirOptions } from '../../../src/io/data-dir/data-dir.ts';
import { localSocketOf } from '../../../src/io/data-dir/local-socket.ts';
import { LockDirectory } from '../../../src/io/data-dir/lock-directory.ts';
import type { LockHost } from '../../../src/io/data-dir/lock-host.ts';
import { DEFAULT_DATA_DIRS_MAX, SOCKET_NAME } from '../../../src/io/paths.ts';
import type { Answer, Request } from './starter.ts';

function temporaryFolder(t: TestContext): string {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'skein-data-'));
  t.after(() => fs.rmSync(folder, { recursive: true, force: true }));
  return folder;
}

async function acquire(t: TestContext, options: DataDirOptions): ReturnType<typeof acquireDataDir> {
  const dir = await acquireDataDir(options);
  t.after(() => dir.release());
  return dir;
}

const isLocked = (error: unknown): boolean => isSkeinError(error, 'DATA_DIR_LOCKED');

class Starter {
  readonly child: ChildProcess;

  constructor(env: NodeJS.ProcessEnv = process.env) {
    this.child = fork(path.join(import.meta.dirname, 'starter.ts'), { env });
  }

  async answer(): Promise<Answer> {
    const [answer] = (await once(this.child, 'message')) as [Answer];
    return answer;
  }

  ask(request: Request): Promise<Answer> {
    const answer = this.answer();
    this.child.send(request);
    return answer;
  }

  async kill(): Promise<void> {
    if (this.child.exitCode !== null || this.child.signalCode !== null) return;
    const exit = once(this.child, 'exit');
    this.child.kill('SIGKILL');
    await exit;
  }
}

async function starters(
  t: TestContext,
  count: number,
  env?: NodeJS.ProcessEnv,
): Promise<Starter[]> {
  const all = Array.from({ length: count }, () => new Starter(env));
  t.after(() => Promise.all(all.map((starter) => starter.kill())));
  await Promise.all(all.map((starter) => starter.answer()));
  return all;
}

function holders(answers: readonly Answer[]): Answer[] {
  for (const answer of answers) if ('code' in answer) assert.equal(answer.code, 'DATA_DIR_LOCKED');
  return answers.filter((answer) => 'path' in answer);
}

test('creates a named data directory with private permissions and an exclusive lock', async (t) => {
  const dataDir = path.join(temporaryFolder(t), 'deep', 'er');
  const dir = await acquire(t, { dataDir });
  assert.deepEqual([dir.path, dir.slot], [dataDir, undefined]);
  assert.equal(fs.statSync(dataDir).mode & 0o777, 0o700);
  assert.equal(fs.statSync(dir.socketPath).mode & 0o777, 0o600);
  await assert.rejects(acquireDataDir({ dataDir }), isLocked);
  dir.release();
  dir.release();
  assert.deepEqual(fs.readdirSync(dataDir), [], 'nothing is left behind');
  await acquire(t, { dataDir });
});

test('uses the first free numbered data directory by default', async (t) => {
  const env = { XDG_DATA_HOME: temporaryFolder(t) };
  const first = await acquire(t, { env });
  const second = await acquire(t, { env });
  const third = await acquire(t, { env });
  assert.deepEqual([first.slot, second.slot, third.slot], [0, 1, 2]);
  assert.equal(second.path, path.join(env.XDG_DATA_HOME, 'skein', '1'));
  second.release();
  assert.equal((await acquire(t, { env })).slot, 1);
  assert.ok(DEFAULT_DATA_DIRS_MAX > 3);
});

test('a node takes over the stale socket left by a killed process', async (t) => {
  const env = { ...process.env, XDG_DATA_HOME: temporaryFolder(t) };
  const [starter] = await starters(t, 1, env);
  assert.deepEqual(await starter!.ask({ type: 'acquire' }), {
    path: path.join(env.XDG_DATA_HOME, 'skein', '0'),
    slot: 0,
  });
  const socket = path.join(env.XDG_DATA_HOME, 'skein', '0', SOCKET_NAME);
  assert.equal(await LockDirectory.probe(socket), 'alive');
  await assert.rejects(
    acquireDataDir({ dataDir: path.join(env.XDG_DATA_HOME, 'skein', '0') }),
    isLocked,
  );
  await starter!.kill();
  assert.equal(await LockDirectory.probe(socket), 'dead');
  const dir = await acquire(t, { env });
  assert.equal(dir.slot, 0);
  assert.equal(await LockDirectory.probe(socket), 'alive');
  assert.equal(
    fs.readdirSync(dir.path).length,
    3,
    'the stale lock is gone; the new lock, the link and the host file remain',
  );
});

test("a node respects another host's lock on a shared data directory and reports which host holds it", async (t) => {
  const here = { name: 'anser', machine: 'a1', boot: 'first' };
  const root = temporaryFolder(t);
  const dataDir = path.join(root, 'skein', '0');
  const env = { XDG_DATA_HOME: root };
  // Leaves a lock as a killed process would. From another host, a live lock looks the same.
  const leave = async (host: LockHost | undefined): Promise<string> => {
    fs.rmSync(dataDir, { recursive: true, force: true });
    const dir = await acquireDataDir({ dataDir, ...(host === undefined ? {} : { host }) });
    const name = fs.readlinkSync(path.join(dataDir, 'node.sock'));
    const beside = host === undefined ? '' : fs.readFileSync(`${name}.host`);
    dir.release();
    const server = net.createServer().listen(`${name}.tmp`);
    await once(server, 'listening');
    fs.renameSync(`${name}.tmp`, name);
    server.close();
    await once(server, 'close');
    if (host !== undefined) fs.writeFileSync(`${name}.host`, beside);
    fs.symlinkSync(name, path.join(dataDir, 'node.sock'));
    return name;
  };
  const elsewhere = [
    { ...here, name: 'branta', boot: 'other' },
    { ...here, machine: 'b2', boot: 'other' },
  ];
  for (const host of elsewhere) {
    const lock = await leave(host);
    await assert.rejects(
      acquireDataDir({ dataDir, host: here }),
      (error) =>
        isLocked(error) &&
        (error as Error).message.includes(`locked by a node on host ${host.name}.`) &&
        (error as Error).message.includes(`remove ${lock}`),
    );
    const next = await acquireDataDir({ env, host: here });
    assert.equal(next.slot, 1, 'a plain start takes the next one');
    next.release();
    fs.rmSync(lock);
    (await acquireDataDir({ dataDir, host: here })).release();
  }
  // Stale locks: from this boot, from an earlier boot, and from a version that wrote no host file.
  for (const host of [here, { ...here, boot: 'before' }, undefined]) {
    await leave(host);
    (await acquireDataDir({ dataDir, host: here })).release();
  }
});

test('a suspended process keeps the lock on its data directory', async (t) => {
  const dataDir = temporaryFolder(t);
  const [starter] = await starters(t, 1);
  await starter!.ask({ type: 'acquire', dataDir });
  starter!.child.kill('SIGSTOP');
  await assert.rejects(acquireDataDir({ dataDir }), isLocked);
});

test('exactly one of several concurrently starting nodes locks the data directory, even with a stale lock [full]', async (t) => {
  const dataDir = temporaryFolder(t);
  let all = await starters(t, 4);
  for (let round = 0; round < 12; round++) {
    const answers = await Promise.all(
      all.map((starter) => starter.ask({ type: 'acquire', dataDir })),
    );
    assert.equal(holders(answers).length, 1, `round ${round}: ${JSON.stringify(answers)}`);
    const winner = all[answers.findIndex((answer) => 'path' in answer)]!;
    if (round % 3 !== 2) {
      await winner.ask({ type: 'release' });
      continue;
    }
    await winner.kill();
    all = all.filter((starter) => starter !== winner).concat(await starters(t, 1));
  }
});

test('nodes started concurrently with default options each get their own directory [full]', async (t) => {
  const env = { ...process.env, XDG_DATA_HOME: temporaryFolder(t) };
  const all = await starters(t, 4, env);
  const answers = await Promise.all(all.map((starter) => starter.ask({ type: 'acquire' })));
  const slots = holders(answers).map((answer) => ('slot' in answer ? answer.slot : undefined));
  assert.deepEqual(new Set(slots), new Set([0, 1, 2, 3]));
});

test('supports a data directory whose path is too long for a socket address', async (t) => {
  const dataDir = path.join(temporaryFolder(t), 'x'.repeat(150));
  const dir = await acquire(t, { dataDir, env: { XDG_RUNTIME_DIR: temporaryFolder(t) } });
  assert.ok(Buffer.byteLength(dir.socketPath) < 104);
  const socket = net.connect(dir.socketPath);
  await once(socket, 'connect');
  socket.destroy();
  const [starter] = await starters(t, 1);
  assert.deepEqual(
    await starter!.ask({ type: 'acquire', dataDir }),
    { code: 'DATA_DIR_LOCKED' },
    'also when its own socket would lie elsewhere',
  );
  dir.release();
  assert.ok('path' in (await starter!.ask({ type: 'acquire', dataDir })));
});

test('locking and connecting work for every path length near the socket address limit', async (t) => {
  const parent = temporaryFolder(t);
  const env = { XDG_RUNTIME_DIR: temporaryFolder(t) };
  for (let bytes = Math.max(78, parent.length + 2); bytes <= 110; bytes++) {
    const dataDir = `${parent}/`.padEnd(bytes, 'x');
    await acquire(t, { dataDir, env });
    const socket = net.connect(localSocketOf(dataDir, env).path);
    await once(socket, 'connect');
    socket.destroy();
    await assert.rejects(acquire(t, { dataDir, env: {} }), { code: 'DATA_DIR_LOCKED' });
  }
});

const only = (isThere: boolean, why: string): string | false => (isThere ? false : why);
const linux = only(process.platform === 'linux', 'needs Linux');
const root = only(process.geteuid?.() === 0, 'only root can give files away');

test(
  'a node avoids an insecure socket directory, and the CLI still finds it',
  { skip: linux },
  async (t) => {
    const places = ['link', 'other'].slice(0, root === false ? 2 : 1);
    for (const place of places) {
      const env = { XDG_RUNTIME_DIR: temporaryFolder(t) };
      const shared = path.join(env.XDG_RUNTIME_DIR, 'skein');
      if (place === 'link') fs.symlinkSync(temporaryFolder(t), shared);
      else fs.mkdirSync(shared);
      if (place === 'other') fs.chownSync(shared, 65533, 65533);
      const dataDir = path.join(temporaryFolder(t), 'x'.repeat(150));
      const dir = await acquire(t, { dataDir, env });
      assert.equal(dir.socketPath, path.join(dataDir, 'node.sock'));
      assert.match(
        dir.warnings.join(),
        place === 'link' ? /is a symbolic link/ : /belongs to another user \(uid 65533\)/,
      );
      assert.deepEqual(fs.readdirSync(shared), []);
      const local = localSocketOf(dataDir, env);
      assert.equal(local.problem, '');
      const socket = net.connect(local.path);
      await once(socket, 'connect');
      socket.destroy();
    }
  },
);

test(
  "tightens the permissions of the user's own socket directory before using it",
  { skip: linux },
  async (t) => {
    const env = { XDG_RUNTIME_DIR: temporaryFolder(t) };
    const shared = path.join(env.XDG_RUNTIME_DIR, 'skein');
    fs.mkdirSync(shared);
    fs.chmodSync(shared, 0o777);
    const dir = await acquire(t, { dataDir: path.join(temporaryFolder(t), 'x'.repeat(150)), env });
    assert.equal(path.dirname(dir.socketPath), shared);
    assert.equal(fs.statSync(shared).mode & 0o777, 0o700);
  },
);

test("does not connect to another user's socket", { skip: root }, async (t) => {
  const dataDir = temporaryFolder(t);
  const server = net.createServer().listen(path.join(dataDir, 'node.sock'));
  await once(server, 'listening');
  t.after(() => server.close());
  assert.equal(localSocketOf(dataDir).problem, '');
  fs.chownSync(path.join(dataDir, 'node.sock'), 65533, 65533);
  assert.match(localSocketOf(dataDir).problem, /belongs to another user \(uid 65533\)/);
});

test('warns if other users can write to the data directory or its parents', async (t) => {
  const above = temporaryFolder(t);
  const dataDir = path.join(above, 'data');
  const warnings = async (): Promise<string> => {
    const dir = await acquireDataDir({ dataDir });
    dir.release();
    return dir.warnings.join();
  };
  assert.equal(await warnings(), '');
  fs.chmodSync(dataDir, 0o777);
  assert.match(await warnings(), /is world-writable: .*chmod 700/);
  fs.chmodSync(dataDir, 0o755);
  fs.chmodSync(above, 0o777);
  assert.match(await warnings(), /other users can replace the data directory/);
  fs.chmodSync(above, 0o1777);
  assert.equal(await warnings(), '', 'as in /tmp, where only its owner can');
});

test("the data directory's socket closes incoming connections until a handler is attached", async (t) => {
  const dir = await acquire(t, { dataDir: temporaryFolder(t) });
  const early = net.connect(dir.socketPath).resume();
  await once(early, 'close');
  dir.server.on('connection', (socket) => socket.end('hello'));
  const chunks: string[] = [];
  const socket = net.connect(dir.socketPath).setEncoding('utf8');
  socket.on('data', (chunk: string) => chunks.push(chunk));
  await once(socket, 'end');
  assert.equal(chunks.join(''), 'hello');
});

test('the error for a data directory that cannot be created includes its path', async (t) => {
  const file = path.join(temporaryFolder(t), 'file');
  fs.writeFileSync(file, '');
  await assert.rejects(
    acquireDataDir({ dataDir: path.join(file, 'sub') }),
    (error) => isSkeinError(error, 'OPTION_INVALID') && error.message.includes(file),
  );
});
