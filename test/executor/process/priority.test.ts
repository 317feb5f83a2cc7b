/** Every process of a module has a lower CPU priority than the node, and the supervisor does not. */
import assert from 'node:assert/strict';
import { spawnSync, type ChildProcess } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { getPriority } from 'node:os';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import type { Engine } from '../../../src/executor/capabilities/container-engine.ts';
import { probeEngine } from '../../../src/executor/capabilities/container-engine.ts';
import { runArguments } from '../../../src/executor/drivers/container/run-arguments.ts';
import type { ExecutorInit } from '../../../src/executor/node/executor-init.ts';
import { ModuleSpawner, moduleUserProblem } from '../../../src/executor/process/module-spawner.ts';
import { runAtLowPriority } from '../../../src/executor/process/priority.ts';
import { ProcessKiller } from '../../../src/executor/process/process-killer.ts';
import { ProcessTable } from '../../../src/executor/process/process-table.ts';
import { transfer } from '../../../src/features/images/io/client.ts';
import { Micromamba } from '../../../src/features/packages/io/micromamba.ts';
import { textOf } from '../../../src/io/process-limits.ts';
import { resolveOptions } from '../../../src/options.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import type { Execution } from '../../../src/ports/executor.ts';
import { createNode } from '../../../src/start/create-node.ts';
import { lacksPython, python } from '../drivers/python/support.ts';
import {
  bench,
  bundled,
  command,
  execution,
  launchersOf,
  steps,
  temporaryFolder,
  until,
} from '../harness.ts';
import { lacks } from '../../support/portable.ts';

const NICE = 7;
const PATH = process.env['PATH'] ?? '';
const own = getPriority();
const lowered = Math.min(own + NICE, 19);
const LINUX = { skip: process.platform !== 'linux' && 'needs Linux' };
const WITH_NICE = { skip: LINUX.skip || lacks('nice') };
const hasAutogroups = existsSync('/proc/self/autogroup');

/** Returns the nice values that a process's threads have. */
function nicesOf(pid: number): number[] {
  if (process.platform !== 'linux') return [getPriority(pid)];
  return [...new Set(readdirSync(`/proc/${pid}/task`).map((id) => getPriority(Number(id))))];
}

function sessionNiceOf(pid: number | 'self'): number {
  return Number(/nice (-?\d+)/.exec(textOf(`/proc/${pid}/autogroup`))?.[1]);
}

async function assertLowered(pid: number): Promise<void> {
  await until(() => nicesOf(pid).join() === `${lowered}`);
  assert.deepEqual(nicesOf(pid), [lowered]);
  if (hasAutogroups) assert.ok(await until(() => sessionNiceOf(pid) === NICE), 'the session');
}

async function compile(modules: object): ReturnType<typeof compileRun> {
  return compileRun(await loadPipeline({ text: JSON.stringify({ modules }), file: 'p.json' }));
}

/** Starts an execution that writes a process ID to the file $PID and waits. Returns that ID. */
async function start(t: TestContext, given: Execution, options: Partial<ExecutorInit>) {
  const { executor } = bench(t, options);
  const file = join(temporaryFolder(t), 'pid');
  executor.start({ ...given, env: { PID: file } }, () => undefined);
  assert.ok(await until(() => textOf(file).endsWith('\n')), 'the module did not start');
  return { pid: Number(textOf(file)), supervisor: executor.supervisorPid! };
}

const WAIT = `sh -c 'echo $$ > "$PID"; exec sleep 600'`;
const FUNCTION = `import { writeFileSync } from 'node:fs';
  export const wait = ({ env }) => new Promise(() => writeFileSync(env.PID, process.pid + '\\n'));`;
const PYTHON = `import os
def wait(ctx):
    with open(ctx.env["PID"], "w") as file: print(os.getpid(), file=file)
    ctx.wait()`;

async function withService(): Promise<Execution> {
  const services = { db: { run: WAIT, ready: 'true' } };
  const [spec] = (await compile({ a: { services, run: 'sleep 600' } })).modules;
  return execution(spec!.action, { spec: spec! });
}

const kinds: ReadonlyArray<{
  readonly name: string;
  readonly create: () => Execution | Promise<Execution>;
  readonly options?: Partial<ExecutorInit>;
  readonly skip?: string | false;
}> = [
  { name: "a command's first child", create: () => command(`${WAIT} & wait`) },
  {
    name: 'a command without a launcher',
    create: () => command(`${WAIT} & wait`),
    options: { maxLaunchers: 0 },
  },
  { name: 'a daemon in its own session', create: () => command(`(setsid ${WAIT} &); sleep 600`) },
  { name: "an earlier step's background process", create: () => steps([`${WAIT} &`, 'sleep 600']) },
  { name: 'a service', create: withService },
  { name: "every thread of a function's process", create: () => bundled(FUNCTION, 'wait') },
  { name: 'a Python function', create: () => python(PYTHON, 'wait'), skip: lacksPython },
];

for (const { name, create, options, skip = false } of kinds)
  test(`lowers the CPU priority of ${name} [full]`, { skip: LINUX.skip || skip }, async (t) => {
    const { pid, supervisor } = await start(t, await create(), { ...options, nice: NICE });
    await assertLowered(pid);
    for (const helper of [supervisor, ...launchersOf(supervisor)]) {
      assert.deepEqual(nicesOf(helper), [own]);
      if (hasAutogroups) assert.equal(sessionNiceOf(helper), 0);
    }
  });

test('lowers the CPU priority of a function on every platform [full]', async (t) => {
  const source = `import { getPriority } from 'node:os';
    export const look = () => ({ nice: getPriority() });`;
  const { values } = await bench(t, { nice: 10 }).run(bundled(source, 'look'));
  assert.deepEqual(values, { nice: Math.min(own + 10, 19) });
});

test('lowers a child that a command has created before its own priority was set', LINUX, (t) => {
  const file = join(temporaryFolder(t), 'pid');
  class SlowKiller extends ProcessKiller {
    override spawnRoot(...args: Parameters<ProcessKiller['spawnRoot']>): ChildProcess {
      const child = super.spawnRoot(...args);
      t.after(() => process.kill(-child.pid!, 'SIGKILL'));
      spawnSync('sh', ['-c', `until [ -s ${file} ]; do sleep 0.01; done`], { timeout: 60_000 });
      return child;
    }
  }
  const spawner = new ModuleSpawner(new SlowKiller(), PATH, undefined, NICE);
  const argv = ['/bin/sh', '-c', `${WAIT} & wait`];
  spawner.spawn({ argv, env: { PATH, PID: file }, cwd: '/', stdio: [], isCommand: true });
  const pid = Number(textOf(file));
  assert.deepEqual(nicesOf(pid), [own]);
  spawner.lowerRemaining(new ProcessTable());
  assert.deepEqual(nicesOf(pid), [lowered]);
});

const user = { name: 'job', uid: 54_321, gid: 54_322, groups: [54_322], home: '/' };

test(
  "lowers the CPU priority of the module user's processes",
  { skip: LINUX.skip || (moduleUserProblem(user) !== '' && 'needs root and Perl') },
  async (t) => {
    const spawner = new ModuleSpawner(new ProcessKiller(), PATH, user, NICE);
    const child = spawner.spawn({ argv: ['/bin/sleep', '600'], env: {}, cwd: '/', stdio: [] });
    t.after(() => child.kill('SIGKILL'));
    assert.ok(await until(() => textOf(`/proc/${child.pid}/comm`) === 'sleep\n'));
    await assertLowered(child.pid!);
  },
);

const isRoot = process.geteuid?.() === 0;
const lacksSetpriv = isRoot && spawnSync('setpriv', ['-V']).status !== 0 && 'needs setpriv';

test(
  "lowers several sessions at once despite the kernel's rate limit for unprivileged users [full]",
  {
    skip:
      (!hasAutogroups && 'needs autogroups; use a Linux kernel with CONFIG_SCHED_AUTOGROUP') ||
      lacksSetpriv,
  },
  () => {
    const source = new URL('../../../src/executor/process/autogroups.ts', import.meta.url);
    const script = `import { spawn } from 'node:child_process';
      import { readFileSync } from 'node:fs';
      import { setTimeout } from 'node:timers/promises';
      import { lowerAutogroup } from '${source.href}';
      const children = [1, 2, 3, 4].map(() => spawn('cat', { detached: true }));
      for (const { pid } of children) lowerAutogroup(pid, ${NICE});
      const isLow = ({ pid }) => readFileSync('/proc/' + pid + '/autogroup', 'utf8').endsWith(' ${NICE}\\n');
      while (!children.every(isLow)) await setTimeout(10);
      process.exit(0);`;
    const drop = isRoot ? ['setpriv', '--bounding-set=-sys_admin', '--inh-caps=-sys_admin'] : [];
    const [file, ...args] = [...drop, process.execPath, '--input-type=module', '-e', script];
    const { status, stderr } = spawnSync(file, args, { encoding: 'utf8', timeout: 60_000 });
    assert.equal(status, 0, stderr);
  },
);

test("a helper program in the node's session does not lower that session", WITH_NICE, async () => {
  const before = sessionNiceOf('self');
  const program = { argv: ['nice'], mode: 'foreground', timeoutMs: Infinity } as const;
  assert.equal((await runAtLowPriority(program, 19)).stdout, '19\n');
  assert.equal(sessionNiceOf('self'), before);
});

test('a missing helper program is still reported as missing', async () => {
  const result = await runAtLowPriority({ argv: ['no-such-program'], timeoutMs: Infinity }, NICE);
  assert.equal(result.end, 'missing');
});

test('package builds and image transfers have the priority of modules', WITH_NICE, async (t) => {
  const directory = temporaryFolder(t);
  const mamba = new Micromamba('micromamba', { PATH }, undefined, t.signal, directory, NICE);
  assert.equal(await mamba.output(['nice']), `${lowered}\n`);
  const file = join(directory, 'nice');
  const engine: Engine = { name: 'podman', path: '/bin/sh', isRootless: false };
  await transfer(engine, ['-c', `nice > ${file}`], { signal: t.signal, nice: NICE });
  assert.equal(readFileSync(file, 'utf8'), `${lowered}\n`);
});

test('a container gets fewer CPU shares only if its engine can set them', LINUX, async (t) => {
  const path = join(temporaryFolder(t), 'engine');
  const sharesOf = async (info: object, nice: number, ...options: string[]): Promise<string> => {
    writeFileSync(path, `#!/bin/sh\necho '${JSON.stringify(info)}'\n`, { mode: 0o700 });
    const request = { image: 'a', reference: 'a', volumes: [], options };
    const settings = { request, mark: 's/b-1', sharesFiles: true, network: [], gpus: [], nice };
    const { args } = runArguments((await probeEngine(path))!, settings, { path: '/', work: '/' });
    return args.filter((word) => word.startsWith('--cpu-shares')).join(' ');
  };
  const docker = { OSType: 'linux', CPUShares: true };
  const host = { cgroupVersion: 'v2', cgroupManager: 'systemd', cgroupControllers: ['cpu'] };
  assert.equal(await sharesOf(docker, 10), '--cpu-shares=110');
  assert.equal(await sharesOf(docker, 0), '');
  assert.equal(await sharesOf(docker, 19, '--cpu-shares=9'), '--cpu-shares=15 --cpu-shares=9');
  assert.equal(await sharesOf({ ...docker, CPUShares: false }, 10), '');
  assert.equal(await sharesOf({ host }, 10), '--cpu-shares=110');
  assert.equal(await sharesOf({ host }, 10, '--cgroups=disabled'), '');
  assert.equal(await sharesOf({ host: { ...host, cgroupControllers: ['pids'] } }, 10), '');
  assert.equal(await sharesOf({ host: { ...host, cgroupManager: 'cgroupfs' } }, 10), '');
});

test('reads --module-nice, and refuses a value that would raise the priority', () => {
  assert.equal(resolveOptions({}, { SKEIN_MODULE_NICE: '0' }).moduleNice, 0);
  for (const value of ['-1', '20', '1.5', 'low'])
    assert.throws(() => resolveOptions({ 'module-nice': value }, {}), /0 to 19/);
});

for (const [title, options, nice] of [
  ['a node lowers the priority of its modules by default', {}, 10],
  ["with `moduleNice: 0`, modules have the node's priority", { moduleNice: 0 }, 0],
] as const)
  test(`${title} [full]`, LINUX, async (t) => {
    t.after(() => node.stop('now'));
    const directory = temporaryFolder(t);
    const node = await createNode({
      ...options,
      dataDir: join(directory, 'data'),
      keyFile: join(directory, 'key'),
      mdns: false,
      p2pHost: ['127.0.0.1'],
      p2pPort: { port: 0, fixed: false },
      httpPort: { port: 0, fixed: false },
    });
    const file = join(directory, 'nice');
    const { runId } = await node.api.submit(await compile({ a: { run: `nice > ${file}` } }));
    await node.api.wait(runId);
    assert.equal(readFileSync(file, 'utf8'), `${Math.min(own + nice, 19)}\n`);
  });
