/** The supervisor's own deadline handling, signals and death. conformance/ covers the death of the node. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import type { TestContext } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { SIGNAL_SPREAD_MS } from '../../../src/records/limits.ts';
import { SETSID } from '../../support/portable.ts';
import { bench, bundled, command, lives, temporaryFolder, until } from '../harness.ts';
import { HELD_TIMEOUT_MS, heldTimeouts } from '../held-timeouts.ts';
import { heldSignalWait } from './held-signal-wait.ts';

const skip = process.platform === 'win32' && 'needs POSIX signals';

function pidsIn(file: string): number[] {
  return readFileSync(file, 'utf8')
    .split('\n')
    .filter((line) => line !== '')
    .map(Number);
}

function pidFile(t: TestContext): string {
  const file = join(temporaryFolder(t), 'pids');
  writeFileSync(file, '');
  return file;
}

/** Returns a command that appends its process ID to a file, and runs until the file is deleted. */
function untilDeleted(pids: string): string {
  return `echo $$ >> ${pids}; while [ -e ${pids} ]; do sleep 0.05; done`;
}

test('no effectful module starts after the lease deadline unless the lease is extended [full]', async (t) => {
  const { run, executor } = bench(t);
  const pids = pidFile(t);
  executor.setFenceDeadline(performance.now() + 600_000);
  const long = run(command(untilDeleted(pids), { spec: { effectful: true } }));
  assert.ok(await until(() => pidsIn(pids).length === 1));
  const deadline = performance.now() + 1_000;
  executor.setFenceDeadline(deadline);
  executor.setFenceDeadline(deadline + 600_000);
  // The module must outlive the deadline that was replaced.
  assert.ok(await until(() => performance.now() > deadline + 200));
  rmSync(pids);
  assert.ok((await long).ok);
  executor.setFenceDeadline(performance.now() - 1);
  assert.equal(
    (await run(command('true', { spec: { effectful: true } }))).error?.code,
    'MODULE_FENCED',
  );
  assert.ok((await run(command('true'))).ok);
  executor.setFenceDeadline(performance.now() + 600_000);
  assert.ok((await run(command('true', { spec: { effectful: true } }))).ok);
});

test('a stalled supervisor ignores lease renewals that were sent too late', { skip }, async (t) => {
  const { run, executor } = bench(t);
  executor.setFenceDeadline(performance.now() + 60_000);
  for (const inTime of [true, false]) {
    const pids = pidFile(t);
    const running = run(command(untilDeleted(pids), { spec: { effectful: true } }));
    assert.ok(await until(() => pidsIn(pids).length === 1));
    process.kill(executor.supervisorPid ?? 0, 'SIGSTOP');
    const deadline = performance.now() + 200;
    executor.setFenceDeadline(deadline);
    if (inTime) executor.setFenceDeadline(deadline + 60_000);
    assert.ok(await until(() => performance.now() > deadline));
    executor.setFenceDeadline(deadline + 60_000);
    process.kill(executor.supervisorPid ?? 0, 'SIGCONT');
    // The supervisor reads the deadlines before it starts this command.
    await run(command('true'));
    rmSync(pids);
    assert.equal((await running).error?.code, inTime ? undefined : 'MODULE_FENCED');
  }
});

test(
  'killing the supervisor fails its modules, and the next module starts a new supervisor [full]',
  { skip },
  async (t) => {
    const { run, executor, notes } = bench(t);
    const pids = pidFile(t);
    const running = run(
      command(`echo $$ >> ${pids}; ${SETSID} sleep 1000 & echo $! >> ${pids}; wait`),
    );
    const inPool = run(
      bundled('export const run = () => new Promise((done) => setTimeout(done, 60_000));', 'run'),
    );
    assert.ok(await until(() => pidsIn(pids).length === 2));
    process.kill(executor.supervisorPid ?? 0, 'SIGKILL');
    const outcome = await running;
    assert.equal(outcome.error?.code, 'SUPERVISOR_LOST');
    assert.match(outcome.error?.message ?? '', /the supervisor exited unexpectedly \(SIGKILL\)/);
    assert.equal((await inPool).error?.code, 'SUPERVISOR_LOST');
    assert.deepEqual(pidsIn(pids).filter(lives), []);
    assert.ok(notes.some((note) => note.event === 'supervisor-ended'));
    assert.equal((await run(command('echo again'))).tail, 'again\n');
  },
);

test(
  'a new module waits for a crashed supervisor to be cleaned up, and can be cancelled meanwhile [full]',
  { skip },
  async (t) => {
    const { run, executor } = bench(t);
    const running = run(command('sleep 1000'));
    await run(command('true'));
    process.kill(executor.supervisorPid ?? 0, 'SIGKILL');
    assert.ok(await until(() => executor.supervisorPid === undefined));
    const cancelled = command('echo no');
    const [waiting, dropped] = [run(command('echo yes')), run(cancelled)];
    executor.cancel(cancelled.fence, 'grace', 'MODULE_CANCELLED');
    assert.equal((await dropped).error?.code, 'MODULE_CANCELLED');
    assert.equal((await waiting).tail, 'yes\n');
    assert.equal((await running).error?.code, 'SUPERVISOR_LOST');
  },
);

test('the supervisor survives every stop signal [full]', { skip }, async (t) => {
  const { run, executor } = bench(t);
  const pids = pidFile(t);
  const running = run(command(`${untilDeleted(pids)}; echo through`));
  assert.ok(await until(() => pidsIn(pids).length === 1));
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGUSR1', 'SIGUSR2'] as const)
    process.kill(executor.supervisorPid ?? 0, signal);
  rmSync(pids);
  assert.equal((await running).tail, 'through\n');
});

test('reports an error instead of crashing if the working directory cannot be created', async (t) => {
  const file = join(temporaryFolder(t), 'file');
  writeFileSync(file, '');
  const { run } = bench(t, { workDir: join(file, 'work') });
  const outcome = await run(command('true'));
  assert.equal(outcome.error?.code, 'NODE_EXHAUSTED');
  assert.match(outcome.error?.message ?? '', /could not be started: ENOTDIR/);
});

test(
  'removing the working directory requeues affected modules, except effectful ones [full]',
  { skip },
  async (t) => {
    const workDir = temporaryFolder(t);
    const { run } = bench(t, { workDir });
    const failing = 'touch here; until ! test -e here; do sleep 0.05; done; echo done; exit 3';
    const plain = run(command(failing));
    const effectful = run(command(failing, { spec: { effectful: true } }));
    const isBegun = (): boolean =>
      readdirSync(workDir, { recursive: true }).filter((path) => String(path).endsWith('here'))
        .length > 2;
    assert.ok(await until(isBegun));
    for (const name of readdirSync(workDir)) rmSync(join(workDir, name), { recursive: true });
    assert.equal((await plain).error?.code, 'NODE_EXHAUSTED');
    const { code, message } = (await effectful).error!;
    assert.equal(code, 'MODULE_EXIT');
    assert.match(message, /exit code 3; the node's work directory was deleted/);
  },
);

test(
  "a service manager's stop signal requeues command modules but does not interrupt function modules [full]",
  { skip },
  async (t) => {
    const { run, executor } = bench(t, { supervisorProgram: heldSignalWait(t) });
    const pids = pidFile(t);
    const began = `echo $$ >> ${pids};`;
    const plain = run(command(`${began} sleep 1000`));
    const go = join(temporaryFolder(t), 'go');
    const wait = `while [ ! -e ${go} ]; do sleep 0.1; done`;
    // The result of a short command does not wait, so it must not exit before the last signal.
    const tidy = run(command(`trap '${wait}; exit 3' TERM; ${began} ${wait}`));
    const done = run(command(`trap '' TERM; ${began} ${wait}; echo through`));
    const pooled = run(
      bundled(
        `import { appendFileSync, existsSync } from 'node:fs';
        export async function run() {
          appendFileSync(${JSON.stringify(pids)}, process.pid + '\\n');
          while (!existsSync(${JSON.stringify(go)})) await new Promise((done) => setTimeout(done, 50));
          return { through: 1 };
        }`,
        'run',
      ),
    );
    assert.ok(await until(() => pidsIn(pids).length === 4));
    // Signal the modules first, so that they may exit before the supervisor gets its signal.
    for (const pid of pidsIn(pids)) process.kill(-pid, 'SIGTERM');
    process.kill(executor.supervisorPid ?? 0, 'SIGTERM');
    assert.equal((await plain).error?.code, 'NODE_STOPPING');
    writeFileSync(go, '');
    assert.equal((await tidy).error?.code, 'NODE_STOPPING');
    assert.equal((await done).tail, 'through\n');
    assert.equal((await done).error?.code, 'NODE_STOPPING');
    assert.deepEqual((await pooled).values, { through: 1 });
    await delay(2 * SIGNAL_SPREAD_MS);
    const later = await run(command('kill -TERM $$'));
    assert.equal(later.error?.code, 'MODULE_SIGNAL', 'what begins afterwards got no signal');
  },
);

test(
  'a supervisor that runs out of file descriptors can still stop and requeue modules [full]',
  {
    skip:
      spawnSync('prlimit', ['--pid', String(process.pid)]).status !== 0 &&
      "needs util-linux's prlimit",
  },
  async (t) => {
    const { supervisorProgram, release } = heldTimeouts(t);
    // Disable launchers, because a ready one needs no new descriptors.
    const { run, executor } = bench(t, { supervisorProgram, maxLaunchers: 0 });
    await run(command('true'));
    const pids = pidFile(t);
    const spec = { timeoutMs: HELD_TIMEOUT_MS };
    const running = Array.from({ length: 8 }, () =>
      run(command(`echo $$ >> ${pids}; setsid sleep 1000 & sleep 1000`, { spec })),
    );
    assert.ok(await until(() => pidsIn(pids).length === 8));
    const supervisor = executor.supervisorPid ?? 0;
    const open = readdirSync(`/proc/${supervisor}/fd`).length;
    execFileSync('prlimit', ['--pid', String(supervisor), `--nofile=${open}:`]);
    const refused = await run(command('true'));
    assert.equal(refused.error?.code, 'NODE_EXHAUSTED');
    assert.match(refused.error?.message ?? '', /ulimit -n/);
    release();
    for (const { error } of await Promise.all(running)) assert.equal(error?.code, 'MODULE_TIMEOUT');
    assert.deepEqual(pidsIn(pids).filter(lives), []);
    assert.ok((await run(command('true'))).ok);
  },
);
