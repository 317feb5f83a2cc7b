/** The supervisor starts on demand and is retired when idle, without harming any execution. */
import assert from 'node:assert/strict';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import test, { type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { SOURCE_VARIABLE } from '../../../src/core/cell/spec/files/source.ts';
import { executorFileStore } from '../../../src/executor/node/executor-file-store.ts';
import { importFile } from '../../../src/io/blobs/import-file.ts';
import type { ExecutorInit } from '../../../src/executor/node/executor-init.ts';
import { KeptWatch } from '../../../src/executor/node/kept-watch.ts';
import { SupervisorLink } from '../../../src/executor/node/supervisor-link.ts';
import { killQuietly } from '../../../src/executor/process/process-killer.ts';
import { FILES_PER_LINE, KEPT_DIRECTORIES_CHECK_MS } from '../../../src/executor/shared/limits.ts';
import { KeptDirectories } from '../../../src/executor/workdir/kept-directories.ts';
import { hasReliableStamps } from '../../../src/executor/workdir/file-stamps.ts';
import type { ExecutionCache } from '../../../src/ports/executor.ts';
import type { Note } from '../../../src/ports/observer.ts';
import { testBlobs } from '../../support/node-blobs.ts';
import { bench, bundled, command, lives, registered, temporaryFolder, until } from '../harness.ts';

const skip = process.platform === 'linux' ? false : 'needs /proc';
const IDLE_MS = 20;

function lab(t: TestContext, options: Partial<ExecutorInit> = {}) {
  const { store } = testBlobs(join(temporaryFolder(t), 'blobs'));
  const tools = bench(t, {
    supervisorIdleMs: IDLE_MS,
    files: executorFileStore(store),
    ...options,
  });
  /** Waits until the current supervisor has exited. */
  const retirement = async (): Promise<void> => {
    const pid = tools.executor.supervisorPid!;
    assert.ok(await until(() => !lives(pid) && tools.executor.supervisorPid === undefined));
    assert.deepEqual(
      tools.notes.filter(({ level }) => level === 'error'),
      [],
    );
  };
  return { ...tools, store, retirement };
}

/** Returns an executor whose first supervisor was paused before it could read `retire`. */
async function withPausedRetiree(t: TestContext) {
  let retiree = 0;
  const notify = ({ event, data }: Note): void => {
    if (event === 'supervisor-retired' && retiree === 0)
      process.kill((retiree = Number(data?.['pid'])), 'SIGSTOP');
  };
  const tools = lab(t, { observer: { notify } });
  await tools.run(command('true'));
  assert.ok(await until(() => retiree !== 0));
  return { ...tools, retiree };
}

test('a node with nothing to clean up starts its supervisor on demand [full]', async (t) => {
  const { executor, workDir, retirement } = lab(t);
  await executor.warmUp();
  executor.prepare?.(registered('any'));
  // No supervisor may start during this time.
  await sleep(IDLE_MS);
  assert.equal(executor.supervisorPid, undefined);
  executor.prepare?.(command('true'));
  assert.notEqual(executor.supervisorPid, undefined);
  await retirement();
  assert.deepEqual(readdirSync(workDir), []);
});

test('deletes old working directories at startup even if no module runs [full]', async (t) => {
  for (const old of ['s-0123abcd', 'c-0123456789ab', 'kept/expired']) {
    const { executor, workDir, retirement } = lab(t);
    mkdirSync(join(workDir, 'kept/recent'), { recursive: true });
    for (let each = 0; each < 200; each++)
      mkdirSync(join(workDir, old, `${each}`), { recursive: true });
    utimesSync(join(workDir, old), 0, 0);
    await executor.warmUp();
    assert.ok(await until(() => executor.supervisorPid !== undefined), old);
    await retirement();
    assert.deepEqual(readdirSync(workDir, { recursive: true }), ['kept', join('kept', 'recent')]);
  }
});

test("a failed module's working directory and log remain after the supervisor exits [full]", async (t) => {
  const { run, workDir, retirement } = lab(t);
  const { log } = await run(command('echo clue > file; seq 100000; exit 1', { keepFailed: true }));
  await retirement();
  const [kept = ''] = readdirSync(join(workDir, 'kept'));
  assert.equal(readFileSync(join(workDir, 'kept', kept, 'file'), 'utf8'), 'clue\n');
  assert.equal(log?.size, 588_895);
});

test(
  "the executor ignores a supervisor's idle notification that races with a new job [full]",
  { skip },
  async (t) => {
    // Without launchers, a command's parent is its supervisor.
    const { run, executor } = lab(t, { maxLaunchers: 0 });
    await run(command('true'));
    const pid = executor.supervisorPid!;
    process.kill(pid, 'SIGSTOP');
    // The executor's idle timer must expire. It is due first, so it also fires first.
    await sleep(3 * IDLE_MS);
    const crossing = run(command('sleep 0.2; echo $PPID'));
    await sleep(IDLE_MS);
    process.kill(pid, 'SIGCONT');
    assert.equal((await crossing).tail, `${pid}\n`);
  },
);

for (const signal of ['SIGCONT', 'SIGKILL'] as const)
  test(
    `sending ${signal} to an exiting supervisor does not affect the new supervisor's module [full]`,
    { skip },
    async (t) => {
      const { run, retiree, workDir } = await withPausedRetiree(t);
      const own = join(workDir, readdirSync(workDir)[0]!);
      const flags = temporaryFolder(t);
      // A dependency cache puts the module at a stable path, outside its supervisor's directory.
      const cache: ExecutionCache = {
        paths: ['deps'],
        archive: undefined,
        hit: false,
        keep: undefined,
        kept() {},
        failed() {},
      };
      const script = `pwd -P > file; touch ${flags}/up; until test -e ${flags}/go; do sleep 0.02; done; cat file`;
      const running = run(command(script, { caches: [cache] }));
      assert.ok(await until(() => existsSync(join(flags, 'up'))));
      // The retiree could do harm only while the successor has not yet deleted its directory.
      assert.ok(await until(() => !existsSync(own)));
      mkdirSync(own);
      process.kill(retiree, signal);
      assert.ok(await until(() => !lives(retiree)));
      // The module must be left alone during this time.
      await sleep(100);
      writeFileSync(join(flags, 'go'), '');
      const { error, tail } = await running;
      assert.equal(error, null);
      assert.match(tail, /\/c-[0-9a-f]+\/work\n$/);
    },
  );

test(
  'executor shutdown waits for a supervisor that is still exiting [full]',
  { skip },
  async (t) => {
    const { executor, retiree } = await withPausedRetiree(t);
    // The executor must not finish stopping during this time.
    setTimeout(() => killQuietly(retiree, 'SIGCONT'), 100);
    await new Promise<void>((resolve) => executor.stop(resolve));
    assert.equal(lives(retiree), false);
  },
);

test('jobs that arrive while an idle supervisor is exiting run exactly once [full]', async (t) => {
  const { run, retirement } = lab(t, { supervisorIdleMs: 2 });
  const file = join(temporaryFolder(t), 'ran');
  const numbers = Array.from({ length: 8 }, (_, number) => number);
  for (const number of numbers) {
    // The pauses vary the point of the retirement at which a job arrives. Any point must work.
    await sleep(1 + number);
    assert.equal((await run(command(`echo ${number} >> '${file}'`))).error, null);
  }
  await retirement();
  assert.equal(readFileSync(file, 'utf8'), `${numbers.join('\n')}\n`);
});

test('later jobs honour a lease deadline that was set while the node was idle [full]', async (t) => {
  for (const isRetired of [false, true]) {
    const { run, executor, retirement } = lab(t, isRetired ? {} : { supervisorIdleMs: 60_000 });
    await run(command('true'));
    executor.setFenceDeadline(performance.now() + 1_000);
    if (isRetired) {
      await run(command('true'));
      await retirement();
    }
    const { error } = await run(command('sleep 1000', { spec: { effectful: true } }));
    assert.equal(error?.code, 'MODULE_FENCED');
  }
});

test('a pooled process keeps the supervisor alive, and a new supervisor receives the code bundle again [full]', async (t) => {
  const { run, executor, retirement } = lab(t);
  const call = async (): Promise<number> =>
    Number(
      (await run(bundled('export const f = () => ({ pid: process.pid });', 'f'))).values['pid'],
    );
  const host = await call();
  // The supervisor must survive several expiries of the idle timer.
  await sleep(10 * IDLE_MS);
  assert.equal(await call(), host);
  await sleep(10 * IDLE_MS);
  assert.notEqual(executor.supervisorPid, undefined);
  process.kill(host, 'SIGKILL');
  await retirement();
  assert.ok((await call()) > 0);
});

test('a new supervisor receives the source file list, and stays alive while a source directory is pooled [full]', async (t) => {
  const { run, executor, store, workDir, retirement } = lab(t);
  const { cid, size } = await importFile(store, Readable.from([Buffer.from('x')]));
  const files = Array.from({ length: FILES_PER_LINE + 1 }, (_, number) => ({
    path: `${number}`,
    cid,
    size,
    executable: false,
  }));
  const inputs = [{ variable: SOURCE_VARIABLE, single: false, files }];
  const count = async (exitCode: number): Promise<number> =>
    Number.parseInt((await run(command(`ls | wc -l; exit ${exitCode}`, { inputs }))).tail, 10);
  // The directory of a failed module is not pooled.
  assert.equal(await count(1), files.length);
  await retirement();
  assert.equal(await count(0), files.length);
  if (!hasReliableStamps(workDir)) return;
  // The supervisor must survive several expiries of the idle timer.
  await sleep(10 * IDLE_MS);
  assert.notEqual(executor.supervisorPid, undefined);
  // The pool empties itself when its directory is gone.
  for (const name of readdirSync(workDir)) rmSync(join(workDir, name), { recursive: true });
  await retirement();
});

test('reports a supervisor crash or version mismatch [full]', { skip }, async (t) => {
  const workDir = temporaryFolder(t);
  const program = join(workDir, 'supervisor.js');
  writeFileSync(program, "process.kill(process.pid, 'SIGABRT')");
  const errors: string[] = [];
  const lost = Promise.withResolvers<boolean>();
  const link = new SupervisorLink({
    program,
    workDir,
    pooledMax: 1,
    launchersMax: 0,
    graceMs: 0,
    idleMs: IDLE_MS,
    now: () => performance.now(),
    onLine() {},
    onLost: (_why, couldWork) => lost.resolve(couldWork),
    notify: ({ level, message }) => level === 'error' && errors.push(message),
  });
  link.hold(true);
  assert.ok(link.ensure());
  assert.equal(await lost.promise, false);
  writeFileSync(program, 'process.exit(8)');
  assert.equal(link.ensure(), false);
  assert.match(errors.join('\n'), /\(SIGABRT\)\n.*was updated while this node was running/);
});

test('waits an hour before trying again to delete a retained working directory', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const due = ['stuck'];
  t.mock.method(KeptDirectories.prototype, 'check', async () => due);
  const onDue = t.mock.fn(() => true);
  const watch = new KeptWatch('unused', onDue);
  const callsIn = async (checks: number): Promise<number> => {
    onDue.mock.resetCalls();
    for (let check = 0; check < checks; check++) {
      t.mock.timers.tick(KEPT_DIRECTORIES_CHECK_MS);
      await Promise.resolve();
    }
    return onDue.mock.callCount();
  };
  watch.schedule();
  assert.equal(await callsIn(400), 2);
  due.push('expired');
  assert.equal(await callsIn(1), 1);
  // The disk has space for a while, and then fills again.
  const again = due.splice(0);
  assert.equal(await callsIn(1), 0);
  due.push(...again);
  assert.equal(await callsIn(1), 1);
});
