/** What one task can do to the process that it shares with the other tasks of its file. */
import assert from 'node:assert/strict';
import { existsSync, realpathSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import type { Outcome } from '../../../../src/core/cell/spec/types.ts';
import {
  FailingTasks,
  SEPARATION_MS,
} from '../../../../src/executor/drivers/function/failing-tasks.ts';
import { bench, temporaryFolder, until, type ExecutionOptions } from '../../harness.ts';
import { taskCall } from './task-calls.ts';

const file = `
  import { readdirSync, writeFileSync } from 'node:fs';
  import { setTimeout as sleep } from 'node:timers/promises';
  let isOpen = true;
  const tasks = {
    mail() { if (!isOpen) throw new Error('the client is closed'); },
    wait: ({ signal }) => isOpen || sleep(600_000, undefined, { signal }),
    report() { isOpen = false; },
    async reportInPairs({ params }) {
      isOpen = false;
      writeFileSync(params.directory + '/' + process.pid, '');
      while (readdirSync(params.directory).length < 2) await sleep(5);
    },
    other() {},
    broken() { throw new Error('always'); },
    reportError({ params }) {
      setTimeout(() => writeFileSync(params.file, ''), 200);
      throw new Error('reported');
    },
    move({ params }) { process.chdir(params.directory); process.umask(0o077); },
    place: () => [process.cwd(), process.umask()],
  };
`;

function caller(t: TestContext, maxPooled = 1, source = file) {
  const { run } = bench(t, { maxPooled });
  return (name: string, options?: ExecutionOptions) => run(taskCall(source, name, options));
}

function pidOf({ tail }: Outcome): number {
  return Number.parseInt(tail);
}

test('tasks share a process until one fails in it [full]', async (t) => {
  const call = caller(t);
  const shared = [await call('mail'), await call('report'), await call('mail')];
  assert.equal(new Set(shared.map(pidOf)).size, 1);
  assert.equal(shared[2]!.error?.code, 'MODULE_THREW');
  assert.notEqual(pidOf(await call('other')), pidOf(shared[0]!));
  assert.equal((await call('mail')).error, null);
});

test('a retired process finishes its background work [full]', async (t) => {
  const call = caller(t);
  const params = { file: join(temporaryFolder(t), 'report') };
  await call('other');
  assert.equal((await call('reportError', { params })).error?.code, 'MODULE_THREW');
  assert.ok(await until(() => existsSync(params.file)));
});

test('a timeout retires a shared process [full]', async (t) => {
  const call = caller(t);
  const spoiled = pidOf(await call('report'));
  assert.equal((await call('wait', { spec: { timeoutMs: 50 } })).error?.code, 'MODULE_TIMEOUT');
  assert.notEqual(pidOf(await call('other')), spoiled);
});

test('a retry avoids every process that another task has used [full]', async (t) => {
  const call = caller(t, 2);
  const params = { directory: temporaryFolder(t) };
  await Promise.all([call('reportInPairs', { params }), call('reportInPairs', { params })]);
  assert.equal((await call('mail')).error?.code, 'MODULE_THREW');
  assert.equal((await call('mail', { attempt: 2 })).error, null);
});

test('a retry gets a clean process although the failure was on another node [full]', async (t) => {
  const call = caller(t);
  await call('report');
  assert.equal((await call('mail', { attempt: 2 })).error, null);
});

test("a stream of one task's own errors starts no processes, also among other jobs [full]", async (t) => {
  const call = caller(t);
  const pids = new Set<number>();
  for (let attempt = 1; attempt <= 5; attempt++) pids.add(pidOf(await call('broken', { attempt })));
  assert.equal(pids.size, 1);
  for (let round = 0; round < 5; round++)
    for (const name of ['mail', 'broken', 'other']) pids.add(pidOf(await call(name)));
  assert.equal(pids.size, 2);
});

test('a task shares processes again some time after its last failure', () => {
  let now = 0;
  const failing = new FailingTasks(() => now);
  const joins = (name: string, earlier: string, poolKey = 'file'): boolean =>
    failing.mayJoin(poolKey, { name, isRetry: false }, new Set([earlier]));
  failing.separate('file', 'a');
  now = SEPARATION_MS - 1;
  assert.deepEqual([joins('a', 'b'), joins('b', 'a'), joins('a', 'a')], [false, false, true]);
  assert.ok(joins('a', 'b', 'another file'));
  now++;
  assert.deepEqual([joins('a', 'b'), joins('b', 'a')], [true, true]);
});

test(
  'each call starts with the directory and umask that the file had after loading [full]',
  { skip: process.platform === 'win32' && 'Windows has no umask' },
  async (t) => {
    const home = realpathSync(temporaryFolder(t));
    const call = caller(
      t,
      1,
      `${file} process.chdir(${JSON.stringify(home)}); process.umask(0o027);`,
    );
    const moved = await call('move', { params: { directory: tmpdir() } });
    assert.deepEqual((await call('place')).values, { pid: pidOf(moved), value: [home, 0o027] });
  },
);
