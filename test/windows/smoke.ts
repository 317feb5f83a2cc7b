/**
 * A smoke test of dist/ that runs on Windows or under Wine; test/windows/wine.sh starts it there. It
 * uses only shell builtins and Node.js, because bash cannot fork under Wine 8.
 */
import assert from 'node:assert/strict';
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { open, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { replaceFile } from '../../src/io/blobs/replace-file.ts';

const WAIT_MS = 60_000;
const program = join(import.meta.dirname, '../../dist/node.js');
const root = mkdtempSync(join(tmpdir(), 'skein smoke '));
const dataDir = join(root, 'data');
const env = {
  ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^path$/i.test(name))),
  Path: `${join(root, 'tools')};${process.env['PATH']}`,
  XDG_CONFIG_HOME: join(root, 'config'),
  XDG_DATA_HOME: join(root, 'share'),
  XDG_CACHE_HOME: join(root, 'cache'),
  NODE: process.execPath,
  SMOKE: root,
};

/** Starts a chain of three processes that outlive their parents. The last one lists them all. */
const CHAIN = `const pids = [...process.argv.slice(3), String(process.pid)];
const file = process.env.SMOKE + '/' + process.argv[2];
const fs = require('fs');
if (pids.length < 3)
  require('child_process').spawn(process.execPath, [__filename, process.argv[2], ...pids], { detached: true, stdio: 'ignore' });
else { fs.writeFileSync(file + '.new', pids.join(' ')); fs.renameSync(file + '.new', file); }
setTimeout(() => {}, 180_000);`;

function skein(...args: string[]): Promise<{ readonly ok: boolean; readonly text: string }> {
  return new Promise((resolve) => {
    const options = { cwd: root, env, timeout: WAIT_MS };
    execFile(
      process.execPath,
      [program, ...args, '--data-dir', dataDir],
      options,
      (error, out, err) => resolve({ ok: error === null, text: out + err }),
    );
  });
}

async function run(module: object, ...args: string[]): ReturnType<typeof skein> {
  writeFileSync(join(root, 'pipeline.json'), JSON.stringify({ modules: { only: module } }));
  return skein('run', 'pipeline.json', ...args);
}

async function until(what: string, isTrue: () => boolean | Promise<boolean>): Promise<void> {
  for (const deadline = Date.now() + WAIT_MS; !(await isTrue()); await sleep(200))
    assert.ok(Date.now() < deadline, `timed out waiting for ${what}`);
}

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

const chain = (name: string): object => ({ run: `exec "$NODE" "$SMOKE/chain.cjs" ${name}` });

/** Runs a module that starts the chain, calls `end` once it is complete, and waits until it is dead. */
async function killsChain(name: string, module: object, end: () => unknown): Promise<void> {
  const submitted = await run(module, '--detach');
  assert.ok(submitted.ok, submitted.text);
  await until('the processes to start', () => existsSync(join(root, name)));
  const pids = readFileSync(join(root, name), 'utf8').split(' ').map(Number);
  assert.equal(pids.filter(isAlive).length, 3);
  await end();
  await until('the processes to die', () => !pids.some(isAlive));
}

let node: ChildProcess | undefined;
let log = '';

async function startNode(): Promise<void> {
  const args = '--no-mdns --p2p-host 127.0.0.1 --p2p-port 0 --http-port 0'.split(' ');
  node = spawn(process.execPath, [program, ...args, '--data-dir', dataDir], { env });
  log = '';
  for (const stream of [node.stdout, node.stderr]) stream?.on('data', (text) => (log += text));
  await until('the node', () => log.includes('node-started'));
}

async function killNode(): Promise<void> {
  if (node?.kill() === true) await once(node, 'exit');
}

const checks: Readonly<Record<string, () => Promise<void>>> = {
  'a node starts': startNode,
  'a command runs, with a .cmd tool, a log and an artifact': async () => {
    const command = '[ -d "${SKEIN_OUTPUT%/*}/work" ]\necho "a \\"b\\"" > out.txt\necho printed';
    const module = {
      run: command,
      requires: { tools: { greet: '>=4.5' } },
      outputs: { out: 'out.txt' },
    };
    const { ok, text } = await run(module, '--logs', '--out', 'results');
    assert.ok(ok && text.includes('printed'), text);
    assert.equal(readFileSync(join(root, 'results/out.txt'), 'utf8'), 'a "b"\n');
  },
  'a stored file can be replaced while it is read-only or open': async () => {
    const [file, target] = [join(root, 'new'), join(root, 'stored')];
    const store = async (text: string): Promise<void> => {
      writeFileSync(file, text, { mode: 0o400 });
      await replaceFile(file, target);
      assert.equal(readFileSync(target, 'utf8'), text);
    };
    await store('first');
    await store('second');
    const reader = await open(target);
    await store('third').finally(() => reader.close());
  },
  'a failing command reports its exit code': async () => {
    const { ok, text } = await run({ run: 'exit 7' });
    assert.ok(!ok && /code 7/.test(text), text);
  },
  'cancel kills the process tree': () =>
    killsChain('cancel', chain('cancel'), () => skein('runs', 'cancel', 'latest')),
  'a timeout kills the process tree': () =>
    killsChain('timeout', { ...chain('timeout'), timeout: '15s' }, async () =>
      assert.match((await skein('runs', 'watch', 'latest')).text, /timeout/i),
    ),
  'killing the node kills the process tree': () =>
    killsChain('crash', { ...chain('crash'), effectful: true }, killNode),
  'the node restarts with its runs': async () => {
    await startNode();
    assert.match((await skein('runs', 'list')).text, /cancelled/);
    assert.doesNotMatch(log, /orphans-alive/);
  },
};

assert.equal(process.platform, 'win32', 'on Linux, run test/windows/wine.sh');
mkdirSync(join(root, 'tools'));
writeFileSync(join(root, 'tools/greet.cmd'), '@echo greet 4.5.6\r\n');
writeFileSync(join(root, 'chain.cjs'), CHAIN);
try {
  for (const [name, check] of Object.entries(checks)) {
    await check();
    console.log(`ok: ${name}`);
  }
} catch (error) {
  console.error(error, `\nThe node's log:\n${log}`);
  process.exitCode = 1;
} finally {
  await killNode();
  // The directory is busy until the supervisor has noticed the node's death.
  await until('the clean-up', () =>
    rm(root, { recursive: true }).then(
      () => true,
      () => false,
    ),
  );
}
