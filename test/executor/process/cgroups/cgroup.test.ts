/** The limits that an execution's cgroup gets, and the figures that are derived from its counters. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import test, { type TestContext } from 'node:test';
import { CallMeter } from '../../../../src/executor/drivers/function/call-meter.ts';
import { Cgroup } from '../../../../src/executor/process/cgroups/cgroup.ts';
import { Cgroups, sweepCgroups } from '../../../../src/executor/process/cgroups/cgroups.ts';
import {
  limitsOf,
  moduleMemoryMax,
  oomScoreOf,
  type Limits,
} from '../../../../src/executor/process/cgroups/limits.ts';
import { MemoryWatch } from '../../../../src/executor/process/memory-watch.ts';
import { temporaryFolder } from '../../harness.ts';
import { emptyFiles, fakeGroup } from './fake-cgroup.ts';

const MIB = 2 ** 20;
const total = { memory: 4000 * MIB, processes: 100_000 };
const LIMIT_FILES = 'memory.oom.group memory.max cpu.weight pids.max';

function newCgroup(limits?: Limits): Cgroup {
  return new Cgroup({ directory: 'unused', limits, takesPrepared: true, used: new Set() });
}

function entered(t: TestContext, limits?: Limits) {
  const directory = fakeGroup(temporaryFolder(t), emptyFiles(LIMIT_FILES));
  const cgroup = newCgroup(limits);
  assert.equal(cgroup.enter({ directory }), '');
  const set = (files: Record<string, string | number>): string => fakeGroup(directory, files);
  /** Sets the counters, in MiB and milliseconds. */
  const count = ({ peak = 0, file = 0, shmem = 0, cpuMs = 0 }): string =>
    set({
      'memory.peak': peak * MIB,
      'memory.stat': `anon 0\nfile ${file * MIB}\nshmem ${shmem * MIB}\ninactive_file 7`,
      'cpu.stat': `usage_usec ${cpuMs * 1000}\nuser_usec 1`,
    });
  return { cgroup, directory, set, count };
}

test('limits follow the reservation, and a module without one cannot take everything', () => {
  assert.deepEqual(limitsOf({ cpu: 2, memory: 64 * MIB }, total), {
    memory: 64 * MIB,
    isDeclared: true,
    cpuWeight: 200,
    processes: 8192,
  });
  assert.deepEqual(limitsOf({ cpu: 0, memory: 0 }, { ...total, processes: 3000 }), {
    memory: 3000 * MIB,
    isDeclared: false,
    cpuWeight: 1,
    processes: 1500,
  });
  assert.equal(limitsOf({ cpu: 512 }, total).cpuWeight, 10_000);
  assert.deepEqual(
    [512, 2048, 8192, 65_536].map((usable) => moduleMemoryMax(usable * MIB) / MIB),
    [256, 1664, 7168, 63_488],
  );
});

test('the OOM killer prefers modules without a reservation, and any module to the node', () => {
  const kinds = [limitsOf({ memory: MIB }, total), undefined, limitsOf({}, total)];
  const scores = (node: number): number[] => kinds.map((limits) => oomScoreOf(limits, node));
  assert.deepEqual(
    [scores(-900), scores(200)],
    [
      [50, 500, 1000],
      [250, 700, 1000],
    ],
  );
});

test('the first process sets the limits, and later ones join its cgroup', (t) => {
  const { cgroup, directory } = entered(t, limitsOf({ cpu: 0.5, memory: MIB }, total));
  assert.deepEqual(
    LIMIT_FILES.split(' ').map((name) => readFileSync(join(directory, name), 'utf8')),
    ['1', `${MIB}`, '50', '4096'],
  );
  const spare = temporaryFolder(t);
  assert.deepEqual([cgroup.enter(), cgroup.enter({ directory: spare })], [directory, directory]);
});

test('a reused cgroup counts from its earlier readings, and is not given back after a kill', async (t) => {
  const directory = temporaryFolder(t);
  const usageAfter = (peak: number) => {
    const cgroup = newCgroup();
    cgroup.enter({ directory, readings: { peak: MIB, cpuUs: 5000 } });
    assert.equal(cgroup.giveBack({ peak, cpuUs: 8000 }), true);
    const usage = cgroup.usage(0);
    cgroup.remove();
    return usage;
  };
  assert.deepEqual(usageAfter(MIB), { cpuMs: 3 });
  assert.deepEqual(usageAfter(2 * MIB), { memory: 2 * MIB, memoryExact: true, cpuMs: 3 });
  const killed = newCgroup();
  killed.enter({ directory });
  await killed.kill();
  assert.deepEqual([killed.giveBack({ peak: 0, cpuUs: 0 }), existsSync(directory)], [false, true]);
  killed.remove();
  assert.equal(existsSync(directory), false);
});

test('no process is admitted if a limit cannot be set', (t) => {
  const cgroup = newCgroup(limitsOf({}, total));
  assert.throws(() => cgroup.enter({ directory: temporaryFolder(t) }), /ENOENT/);
  assert.throws(() => cgroup.enter({ directory: temporaryFolder(t) }), /ENOENT/);
});

test('the peak is exact unless page cache is a large part of it', (t) => {
  const { cgroup, count } = entered(t);
  count({ peak: 500, file: 320, shmem: 300, cpuMs: 70 });
  assert.deepEqual(cgroup.usage(2 * MIB), { memory: 500 * MIB, memoryExact: true, cpuMs: 70 });
  const writer = entered(t);
  writer.count({ peak: 900, file: 800 });
  assert.deepEqual(writer.cgroup.usage(2 * MIB), { memory: 100 * MIB, cpuMs: 0 });
  // The file has been deleted.
  writer.count({ peak: 1200 });
  assert.deepEqual(writer.cgroup.usage(2 * MIB), { memory: 2 * MIB, cpuMs: 0 });
});

test('without the memory controller, the sampled peak stands and OOM kills are unknown', (t) => {
  const { cgroup, set } = entered(t);
  set({ 'cpu.stat': 'usage_usec 9000' });
  assert.deepEqual([cgroup.usage(MIB), cgroup.oomKills()], [{ memory: MIB, cpuMs: 9 }, undefined]);
});

test('a call is charged with neither the peak, the time nor the OOM kills of an earlier call', (t) => {
  let now = 0;
  t.mock.method(performance, 'now', () => now);
  const { cgroup, count, set } = entered(t);
  const meter = new CallMeter(new MemoryWatch(() => 0), 2 ** 30, cgroup);
  const call = (durationMs: number, peak: number, cpuMs: number, kills = 1) => {
    const use = meter.begin();
    now += durationMs;
    count({ peak, cpuMs });
    set({ 'memory.events': `oom 0\noom_kill ${kills}` });
    meter.end(false);
    return [use.usage, use.outOfMemoryMessage() !== undefined];
  };
  assert.deepEqual(call(20, 300, 15), [{ memory: 300 * MIB, memoryExact: true, cpuMs: 15 }, true]);
  assert.deepEqual(call(20, 300, 20), [{ cpuMs: 5 }, false]);
  assert.deepEqual(call(20, 400, 27), [{ memory: 400 * MIB, memoryExact: true, cpuMs: 7 }, false]);
  assert.deepEqual(call(2, 410, 29), [{}, false]);
  // No reading separates this call from the quick one.
  assert.deepEqual(call(20, 410, 40), [{}, false]);
});

test('a limit is blamed only if the module itself has reached it', (t) => {
  const { cgroup, set } = entered(t, limitsOf({ memory: 64 * MIB }, total));
  set({ 'memory.events': 'oom 0\noom_kill 1', 'pids.events': 'max 0' });
  assert.deepEqual([cgroup.memoryLimitMessage(), cgroup.withProcessLimit('x')], [undefined, 'x']);
  set({ 'memory.events': 'oom 1\noom_kill 1', 'pids.events': 'max 3', 'pids.peak': 4096 });
  assert.match(cgroup.memoryLimitMessage()!, /exceeded its memory limit of 64 MiB/);
  assert.equal(
    cgroup.withProcessLimit('x'),
    'x; the module reached its limit of 4096 processes and threads',
  );
  set({ 'pids.peak': 12 });
  assert.match(cgroup.withProcessLimit('x'), /modules together/);
});

test('sweeps remove unused cgroups, and spare executions and other supervisors', async (t) => {
  const tree = { directory: temporaryFolder(t), controllers: [], hasPeak: true, total };
  const cgroups = new Cgroups(tree, 'scope/a-', false);
  const { prefix, release } = cgroups.reserve();
  const [taken = '', unused = ''] = [1, 2].map((number) => fakeGroup(`${prefix}${number}`));
  const other = new Cgroups(tree, 'scope/b-', false).create({}).enter();
  const remaining = (): string[] => [taken, unused, other].filter((each) => existsSync(each));
  cgroups.create({}, true).enter({ directory: taken });
  release();
  assert.deepEqual(remaining(), [taken, other]);
  fakeGroup(join(taken, 'nested'));
  assert.equal(await sweepCgroups(tree, 'scope/a-'), true);
  assert.deepEqual(remaining(), [other]);
  await sweepCgroups(tree, 'scope/');
  assert.deepEqual(remaining(), []);
});
