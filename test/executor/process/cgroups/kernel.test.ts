/**
 * Runs modules in real cgroups. The tests are skipped unless this process has a delegated cgroup:
 *
 *     systemd-run --user --scope -p Delegate=yes node test/executor/process/cgroups/kernel.test.ts
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import test, { type TestContext } from 'node:test';
import type { Outcome } from '../../../../src/core/cell/spec/types.ts';
import { Cgroups } from '../../../../src/executor/process/cgroups/cgroups.ts';
import { claimCgroups } from '../../../../src/executor/process/cgroups/delegation.ts';
import { childrenOf, writeControl } from '../../../../src/executor/process/cgroups/files.ts';
import { packCache, unpackCache } from '../../../../src/executor/workdir/cache-archive.ts';
import { encodeServices } from '../../../../src/upgrade/services/stored-services.ts';
import { lacksPython, outputsOf, python } from '../../drivers/python/support.ts';
import { bench, bundled, command, lives, steps, temporaryFolder, until } from '../../harness.ts';

const MIB = 2 ** 20;
const { tree, problem, limitsProblem } = claimCgroups({ enforcesLimits: false });
const REMEDY = 'run this file with `systemd-run --user --scope -p Delegate=yes node FILE`';
const skip = problem !== '' && `${problem}; ${REMEDY}`;
const cannotLimit = limitsProblem !== '' && `${limitsProblem}; ${REMEDY}`;

const GROUP = 'grep ^0:: /proc/self/cgroup';
/** Neither its session, its parent nor its environment leads to this daemon. */
const DAEMON = '(env -i setsid sleep 1000 > /dev/null 2>&1 & echo $!)';
const allocate = (mib: number): string =>
  `dd if=/dev/zero of=/dev/null bs=${mib}M count=1 status=none`;
const groups = (): string[] => childrenOf(tree!.directory);

function withService(run: string, text: string, memory = 0, ready = '') {
  const stored = encodeServices([{ name: 'helper', run, port: '', ready, readyMs: 60_000 }]);
  return command(`${stored.command}${text}`, { env: stored.env, memory });
}

function limited(t: TestContext) {
  const confinement = { enforcesLimits: true, allowedOptions: [], allowedVolumes: [] };
  const { tree: cgroups } = claimCgroups(confinement);
  const total = { ...cgroups!.total, processes: 100 };
  return bench(t, { cgroups: { ...cgroups!, total }, confinement });
}

function assertExceeded({ error, tail }: Outcome, limit: string): void {
  assert.equal(error?.code, 'MODULE_MEMORY', `${error?.message}\n${tail}`);
  assert.match(error.message, new RegExp(`exceeded its memory limit of ${limit}`));
}

for (const maxLaunchers of [8, 0])
  test(
    `each execution has one cgroup that ends with it, with ${maxLaunchers} launchers`,
    { skip },
    async (t) => {
      const { run, executor } = bench(t, { cgroups: tree, maxLaunchers });
      const seen = new Set<string>();
      for (const execution of [
        command(`${GROUP}; ${GROUP}; ${DAEMON}`),
        steps([GROUP, GROUP, DAEMON]),
        withService(
          `${GROUP} > group; sleep 1000`,
          `cat group; ${GROUP}; ${DAEMON}`,
          0,
          'test -s group',
        ),
      ]) {
        const { error, tail, cpuMs } = await run(execution);
        assert.equal(error, null, tail);
        const [first = '', second, daemon] = tail.split('\n');
        assert.match(first, /\/skein-modules\/[^/]+$/);
        assert.equal(second, first);
        assert.equal(lives(Number(daemon)), false);
        assert.notEqual(cpuMs, undefined);
        assert.ok(await until(() => !existsSync(join(tree!.directory, basename(first)))));
        seen.add(first);
      }
      assert.equal(seen.size, 3);
      await new Promise<void>((resolve) => executor.stop(resolve));
      assert.deepEqual(groups(), []);
    },
  );

test('small commands reuse a cgroup without inheriting its CPU time', { skip }, async (t) => {
  const { run } = bench(t, { cgroups: tree });
  const busy = await run(
    command(`for i in {1..100}; do for j in {1..200}; do :; done; done; ${GROUP}`),
  );
  const quick = await run(command(GROUP));
  const failed = await run(command(`${GROUP}; false`));
  const next = await run(command(GROUP));
  assert.deepEqual(
    [quick, failed, next].map(({ tail }) => tail === busy.tail),
    [true, true, false],
  );
  assert.ok(quick.cpuMs! < busy.cpuMs! && failed.cpuMs! < busy.cpuMs!);
});

test('the cgroups of a killed supervisor or node are killed and removed', { skip }, async (t) => {
  const workDir = temporaryFolder(t);
  const { run, executor } = bench(t, { cgroups: tree, workDir });
  const name = basename((await run(steps([GROUP]))).tail.trim());
  const lost = await run(command(`${DAEMON}; kill -9 ${executor.supervisorPid}; sleep 1000`));
  assert.equal(lost.error?.code, 'SUPERVISOR_LOST');
  assert.deepEqual(groups(), []);

  const left = join(tree!.directory, name);
  mkdirSync(left);
  const orphan = spawn('sleep', ['1000'], { env: { PATH: process.env['PATH'] } });
  const exited = once(orphan, 'exit');
  writeControl(left, 'cgroup.procs', orphan.pid!);
  await bench(t, { cgroups: tree, workDir }).executor.warmUp();
  assert.deepEqual([await exited, groups()], [[null, 'SIGKILL'], []]);
});

test(
  'a short spike is measured, and page cache is not',
  {
    skip:
      skip ||
      (!tree!.hasPeak &&
        'needs memory.peak; use Linux 5.19 or later, and delegate the memory controller'),
  },
  async (t) => {
    const { run } = bench(t, { cgroups: tree, workDir: temporaryFolder(t, '/var/tmp') });
    const spike = await run(command(allocate(100)));
    assert.equal(spike.memoryExact, true);
    assert.ok(
      spike.memoryUsed! >= 100 * MIB && spike.memoryUsed! < 112 * MIB,
      `${spike.memoryUsed}`,
    );
    const writer = await run(command('dd if=/dev/zero of=file bs=1M count=100'));
    assert.deepEqual([writer.error, writer.memoryExact], [null, undefined]);
    assert.ok(writer.memoryUsed! < 20 * MIB, `${writer.memoryUsed}`);
  },
);

test(
  'a command, a step or a service over its limit fails alone',
  { skip: cannotLimit },
  async (t) => {
    const { run } = limited(t);
    const done = join(temporaryFolder(t), 'done');
    const neighbour = run(command(`until test -e ${done}; do sleep 0.5; done`));
    const memory = 32 * MIB;
    assertExceeded(await run(command(`${allocate(64)} || true`, { memory })), '32 MiB');
    assertExceeded(await run(steps(['true', allocate(64)], { memory })), '32 MiB');
    const late = `until test -e go; do sleep 0.1; done; ${allocate(64)}`;
    assertExceeded(await run(withService(late, 'touch go; sleep 1000', memory)), '32 MiB');
    assertExceeded(await run(withService(allocate(64), 'true', memory, 'false')), '32 MiB');
    assertExceeded(await run(command('true', { memory: 1 })), '1 bytes');
    const bomb = await run(
      command(`exec perl -e 'while (1) { my $p = fork // exit 1; $p or sleep 1000 }'`),
    );
    assert.match(bomb.error!.message, /reached its limit of 50 processes and threads/);
    const raised = await run(command(`${allocate(64)}; touch ${done}`, { memory: 96 * MIB }));
    assert.deepEqual([raised.error, (await neighbour).error], [null, null]);
  },
);

test(
  'a function gets a process with its own limit',
  { skip: cannotLimit || lacksPython },
  async (t) => {
    const { run } = limited(t);
    const script = 'export const fill = () => ({ size: Buffer.alloc(150 * 2 ** 20, 1).length });';
    const code = 'def fill(context):\n    return {"size": len(b"x" * (150 << 20))}\n';
    for (const call of [
      (memory: number) => bundled(script, 'fill', { memory }),
      (memory: number) => python(code, 'fill', { memory }),
    ]) {
      const fits = await run(call(400 * MIB));
      assert.deepEqual(outputsOf(fits), { size: 150 * MIB });
      assert.ok(fits.cpuMs! > 0 && (!tree!.hasPeak || fits.memoryUsed! >= 150 * MIB));
      assertExceeded(await run(call(100 * MIB)), '100 MiB');
    }
  },
);

test("the tar of a cache is held to the modules' memory", { skip: cannotLimit }, async (t) => {
  const claimed = claimCgroups({ enforcesLimits: true }).tree!;
  const total = { memory: 16 * MIB, processes: 100 };
  const cgroups = new Cgroups({ ...claimed, total }, 'tar-', true);
  const [work, restored] = [temporaryFolder(t), temporaryFolder(t)];
  const archive = join(work, 'archive');
  const pack = (): Promise<string> =>
    packCache({ path: work, work }, ['tar'], [], archive, t.signal, undefined, { cgroups });
  const greedy = `#!/bin/sh\n${allocate(20)}\n`;
  writeFileSync(join(work, 'tar'), greedy, { mode: 0o755 });
  assert.equal(await pack(), '');
  await unpackCache(restored, archive, t.signal, { cgroups });
  assert.equal(readFileSync(join(restored, 'tar'), 'utf8'), greedy);

  const { PATH } = process.env;
  process.env['PATH'] = `${work}:${PATH}`;
  t.after(() => void (process.env['PATH'] = PATH));
  await assert.rejects(unpackCache(restored, archive, t.signal, { cgroups }), /ran out of memory/);
  assert.equal(await pack(), 'tar: it ran out of memory');
  assert.ok(await until(() => childrenOf(claimed.directory, 'tar-').length === 0));
});
