/** Tests CommandJob without a supervisor, with cancellations that arrive in every state. */
import assert from 'node:assert/strict';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test, { type TestContext } from 'node:test';
import { CommandJob, type RunHead } from '../../../../src/executor/drivers/command/command-job.ts';
import { Launchers } from '../../../../src/executor/drivers/command/launchers.ts';
import { MemoryWatch } from '../../../../src/executor/process/memory-watch.ts';
import { ModuleSpawner } from '../../../../src/executor/process/module-spawner.ts';
import type { EndHead } from '../../../../src/executor/shared/messages.ts';
import { PipePool } from '../../../../src/executor/process/output-pipe.ts';
import { ProcessKiller } from '../../../../src/executor/process/process-killer.ts';
import { findShell } from '../../../../src/executor/drivers/command/shell.ts';
import { StopSignals } from '../../../../src/executor/process/stop-signals.ts';
import { SupervisorDirectory } from '../../../../src/executor/workdir/supervisor-directory.ts';
import { hasLaunchers, temporaryFolder } from '../../harness.ts';

interface Lab {
  readonly job: CommandJob;
  readonly ends: EndHead[];
  readonly ended: Promise<EndHead>;
}

function lab(
  t: TestContext,
  command: string,
  head: Partial<RunHead> = {},
  memory = new MemoryWatch(),
  perl?: string,
): Lab {
  const folder = temporaryFolder(t);
  const { promise: ended, resolve } = Promise.withResolvers<EndHead>();
  const ends: EndHead[] = [];
  const run: RunHead = {
    driver: 'run',
    command,
    env: {},
    timeoutMs: 0,
    exclusive: false,
    effectful: false,
    inputs: [],
    outputs: [],
    ...head,
  };
  const job = new CommandJob(1, run, {
    init: {
      scope: folder,
      boot: 'b',
      workDir: folder,
      env: { PATH: process.env['PATH'] ?? '' },
      pooledMax: 1,
      launchersMax: 0,
      graceMs: 60_000,
      openFiles: 0,
    },
    folder,
    root: new SupervisorDirectory(folder),
    signals: new StopSignals(),
    shell: findShell(process.env['PATH'] ?? ''),
    pipes: new PipePool(folder),
    launchers: new Launchers({
      perl,
      countMax: 1,
      mark: '',
      signals: new StopSignals(),
      onLost: () => {},
    }),
    killer: new ProcessKiller(),
    spawner: new ModuleSpawner(new ProcessKiller(), ''),
    memory,
    jobs: new Map(),
    notify: () => {},
    onFatal: () => {},
    onEnd: (_id, text) => {
      const end = JSON.parse(text) as EndHead;
      ends.push(end);
      resolve(end);
    },
    onLive: () => {},
    onProgress: () => {},
    onCheckpoint: () => {},
    onCached: () => undefined,
    onService: () => undefined,
    onRemark: () => {},
    onSummary: () => {},
    onAbsent: () => {},
  });
  return { job, ends, ended };
}

test('a running or finished command cannot be started again', async (t) => {
  const { job, ended } = lab(t, 'exit 3');
  job.start('{}');
  assert.throws(() => job.start('{}'), /transition from running to preparing/);
  assert.equal((await ended).exitCode, 3);
  assert.throws(() => job.start('{}'), /transition from ended to preparing/);
});

test('a command that is cancelled before it starts never spawns a process', async (t) => {
  const { job, ended } = lab(t, 'true');
  job.cancel('now', 'MODULE_FENCED');
  assert.equal((await ended).code, 'MODULE_FENCED');
  assert.equal(job.processGroup, undefined);
});

for (const code of ['MODULE_CANCELLED', 'MODULE_FENCED', 'MODULE_TIMEOUT', ''] as const)
  test(
    `a command that waits for a broken launcher ${code === '' ? 'runs without it' : `never starts after ${code}`}`,
    { skip: !hasLaunchers && 'needs Perl, and Linux on x64 or arm64' },
    async (t) => {
      const perl = path.join(temporaryFolder(t), 'perl');
      writeFileSync(perl, '#!/bin/sh\nwhile test -e "$0"; do sleep 0.02; done\n', { mode: 0o700 });
      const prepare = t.mock.method(Launchers.prototype, 'prepare');
      const spawn = t.mock.method(ProcessKiller.prototype, 'spawnRoot');
      const timeoutMs = code === 'MODULE_TIMEOUT' ? 1 : 0;
      const { job, ended } = lab(t, 'true', { timeoutMs }, undefined, perl);
      job.start('{}');
      assert.equal(job.processGroup, undefined);
      if (code === 'MODULE_TIMEOUT') await ended;
      else if (code !== '') job.cancel(code === 'MODULE_FENCED' ? 'now' : 'grace', code);
      rmSync(perl);
      await prepare.mock.calls[0]!.result;
      assert.equal((await ended).code, code);
      assert.equal(spawn.mock.callCount(), code === '' ? 1 : 0);
      assert.equal(prepare.mock.callCount(), code === '' ? 2 : 1);
    },
  );

test('keeps the first stop reason when a command is stopped repeatedly', async (t) => {
  const { job, ends, ended } = lab(t, 'trap "" TERM; while true; do sleep 0.01; done');
  job.start('{}');
  job.cancel('grace', 'MODULE_CANCELLED');
  job.cancel('grace', 'MODULE_TIMEOUT');
  job.cancel('now', 'NODE_STOPPING');
  job.cancel('now', 'MODULE_FENCED');
  assert.equal((await ended).code, 'MODULE_CANCELLED');
  job.cancel('now', 'MODULE_FENCED');
  assert.equal(ends.length, 1);
});

test('cancelling a command that fails to start reports only one outcome', async (t) => {
  const { job, ends, ended } = lab(t, 'true', { env: { BIG: 'x'.repeat(300_000) } });
  job.start('{}');
  job.cancel('now', 'MODULE_CANCELLED');
  await ended;
  job.cancel('now', 'MODULE_CANCELLED');
  assert.equal(ends.length, 1);
});

const MIB = 1024 * 1024;
/**
 * Starts a background process that holds 200 MiB, plus about 50 MiB of its own, until it is killed.
 * The script continues once the memory is allocated.
 */
const hungry = `"${process.execPath}" -e 'globalThis.all = Buffer.alloc(${200 * MIB}, 1); fs.writeFileSync(String(process.pid), ""); setInterval(() => {}, 999)' & until [ -e $! ]; do sleep 0.1; done;`;

/**
 * Returns a MemoryWatch whose OOM count rises when a command creates `counter`. The script `looked`
 * waits until the command has been sampled.
 */
function watched(t: TestContext): { watch: MemoryWatch; looked: string; counter: string } {
  const folder = temporaryFolder(t);
  const [look, counter] = [path.join(folder, 'look'), path.join(folder, 'kills')];
  const watch = new MemoryWatch(() => {
    writeFileSync(look, '');
    return existsSync(counter) ? 8 : 7;
  });
  // Wait for two samples, because the first may have started earlier.
  const looked = `for _ in 1 2; do rm -f ${look}; until [ -e ${look} ]; do sleep 0.05; done; done;`;
  return { watch, looked, counter };
}

test("measures memory use across all of a command's processes [full]", async (t) => {
  const { watch, looked } = watched(t);
  const { job, ended } = lab(t, `${hungry} ${hungry} ${looked}`, {}, watch);
  job.start('{}');
  const { memory = 0 } = await ended;
  assert.ok(memory > 400 * MIB && memory < 560 * MIB, `${memory / MIB} MiB`);
});

test('reports an out-of-memory kill regardless of the exit code [full]', async (t) => {
  const said = async (end: string, isCounted: boolean): Promise<EndHead> => {
    const { watch, looked, counter } = watched(t);
    const count = isCounted ? `touch ${counter};` : '';
    const { job, ended } = lab(
      t,
      `${hungry} ${looked} ${count} kill -KILL $!; wait $! || ${end}`,
      {},
      watch,
    );
    job.start('{}');
    return ended;
  };
  const [make, killed, late, other] = await Promise.all([
    said('exit 2', true),
    said('exit', true),
    said('{ sleep 1.5; exit 2; }', true),
    said('exit', false),
  ]);
  assert.deepEqual([make.code, make.exitCode], ['MODULE_MEMORY', 2]);
  assert.deepEqual([killed.code, killed.exitCode], ['MODULE_MEMORY', 137]);
  assert.deepEqual([late.code, late.exitCode], ['MODULE_MEMORY', 2]);
  assert.deepEqual([other.code, other.exitCode], ['MODULE_EXIT', 137]);
  assert.match(
    make.message,
    /^exit code 2: .* killed one of the module's processes \(peak usage: 2\d\d/,
  );
});
