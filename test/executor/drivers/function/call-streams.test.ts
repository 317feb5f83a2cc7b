/** The guarantees of `CallStream`, on real processes. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { pathToFileURL } from 'node:url';
import type { Outcome } from '../../../../src/core/cell/spec/types.ts';
import { STALL_MS } from '../../../../src/executor/drivers/function/streams/call-streams.ts';
import type { Execution } from '../../../../src/ports/executor.ts';
import { programPath } from '../../../../src/programs.ts';
import { supervisorProgram } from '../../../support/built.ts';
import { bench, lives, temporaryFolder, until, type ExecutionOptions } from '../../harness.ts';
import { taskCall } from './task-calls.ts';

const skip = process.platform === 'win32' && 'needs named pipes and POSIX signals';

/** Each call notes its name in a file, and then runs its code. */
const file = `
  import { AsyncLocalStorage } from 'node:async_hooks';
  import { execFileSync, spawn } from 'node:child_process';
  import { appendFileSync, existsSync, writeFileSync, writeSync } from 'node:fs';
  const storage = new AsyncLocalStorage();
  const block = (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
  const stopSupervisor = () => process.kill(process.ppid, 'SIGSTOP');
  const continueSupervisor = () => process.kill(process.ppid, 'SIGCONT');
  function run(context) {
    const { journal, name, code } = context.params;
    const blockUntilReleased = () => { while (!existsSync(journal + '.release')) block(5); };
    appendFileSync(journal, name + '\\n');
    return eval(code);
  }
  const tasks = { one: run, other: run };
`;

type Code = string | (ExecutionOptions & { readonly code: string; readonly task?: string });
type End = Outcome | 'returned';

/** Returns a supervisor that never closes a stream for being slow, which any is on a busy machine. */
function patientSupervisor(t: TestContext): string {
  const program = join(temporaryFolder(t), 'supervisor.mjs');
  const real = pathToFileURL(supervisorProgram ?? programPath('supervisor'));
  writeFileSync(
    program,
    `const { setTimeout } = globalThis;
    globalThis.setTimeout = (callback, ms) => setTimeout(callback, ms === ${STALL_MS} ? 600_000 : ms);
    await import(${JSON.stringify(real.href)});`,
  );
  return program;
}

/** Starts an executor with a warm process. The calls of a stream are named by their position. */
async function lab(t: TestContext, common: ExecutionOptions = {}, isPatient = true) {
  const journal = join(temporaryFolder(t), 'journal');
  const init = isPatient ? { supervisorProgram: patientSupervisor(t) } : {};
  const { executor, run } = bench(t, { ...init, graceMs: 100 });
  const callOf = (given: Code, name: number): Execution => {
    const { code, task = 'one', ...options } = typeof given === 'string' ? { code: given } : given;
    return taskCall(file, task, { ...common, ...options, params: { journal, name, code } });
  };
  const pid = pidOf(await run(callOf('0', -1)));
  const begun = (): number[] => readFileSync(journal, 'utf8').split('\n').slice(1, -1).map(Number);

  function stream(codes: readonly Code[]) {
    const calls = codes.map(callOf);
    const first = run(calls[0]!);
    const port = executor.openStream!(calls[0]!.fence)!;
    const announced: number[] = [];
    const add = (call: Execution): Promise<End> =>
      new Promise((done) => {
        const begun = (): void => void announced.push(calls.indexOf(call));
        port.add(call, { begun, returned: () => done('returned'), done });
      });
    const ends = [first, ...calls.slice(1).map(add)];
    const addLate = (): Promise<End> => add(callOf('0', calls.length));
    return { port, ends, announced, addLate, fences: calls.map(({ fence }) => fence) };
  }

  return {
    executor,
    pid,
    stream,
    begun,
    journal,
    call: (code: Code) => run(callOf(code, -1)),
    began: async (name: number) => assert.ok(await until(() => begun().includes(name))),
    release: () => writeFileSync(`${journal}.release`, ''),
  };
}

function pidOf(end: End): number {
  return (end as Outcome).values['pid'] as number;
}

async function codesOf(ends: readonly Promise<End>[]): Promise<string[]> {
  return (await Promise.all(ends)).map((end) =>
    end === 'returned' ? end : (end.error?.code ?? 'ok'),
  );
}

test('calls run in order without the supervisor, each with its own output', { skip }, async (t) => {
  const secrets = [{ name: 'KEY', value: 'hunter2-hunter2' }];
  const { stream, begun, pid } = await lab(t, { secrets });
  const { ends, announced } = stream([
    'writeSync(1, "first")',
    'stopSupervisor(); writeSync(2, "half of hunter2-")',
    'writeSync(1, "hunter2 begins")',
    'void execFileSync("echo", ["child hunter2-hunter2"], { stdio: "inherit" })',
    'console.log("logged hunter2-hunter2"); storage.enterWith(1)',
    'continueSupervisor(); storage.getStore()',
  ]);
  const outcomes = (await Promise.all(ends)) as Outcome[];
  assert.deepEqual(
    outcomes.map(({ tail }) => tail.replace(`${pid}\n`, '')),
    ['first', 'half of hunter2-', 'hunter2 begins', 'child ***\n', 'logged ***\n', ''],
  );
  assert.deepEqual(new Set(outcomes.map(pidOf)), new Set([pid]));
  assert.equal(outcomes[5]!.values['value'], null);
  assert.deepEqual(begun(), [0, 1, 2, 3, 4, 5]);
  assert.deepEqual(announced, [1, 2, 3, 4, 5]);
});

test('a stream returns the calls behind one that blocks [full]', { skip }, async (t) => {
  for (const cause of ['close', 'cancel', 'stall']) {
    const { stream, executor, call, ...journal } = await lab(t, {}, cause !== 'stall');
    const { ends, port, fences, addLate } = stream(['blockUntilReleased()', '1', '2']);
    await journal.began(0);
    if (cause === 'close') port.close();
    if (cause === 'cancel') executor.cancel(fences[2]!, 'now', 'MODULE_CANCELLED');
    assert.deepEqual(await codesOf(ends.slice(1)), ['returned', 'returned']);
    assert.equal(await addLate(), 'returned');
    journal.release();
    assert.deepEqual(await codesOf(ends.slice(0, 1)), ['ok']);
    // The process must not use the permits of a later stream for the calls that were returned.
    assert.deepEqual(await codesOf(stream(['0', '0', '0', '0']).ends), ['ok', 'ok', 'ok', 'ok']);
    assert.equal(pidOf(await call('0')), journal.pid);
    assert.deepEqual(journal.begun(), [0, 0, 1, 2, 3, -1], cause);
  }
});

test('cancelling a streamed call that blocks kills its process [full]', { skip }, async (t) => {
  const { stream, executor, began, begun, pid } = await lab(t);
  const { ends, fences } = stream(['0', 'blockUntilReleased()', '2']);
  await began(1);
  executor.cancel(fences[1]!, 'grace', 'MODULE_CANCELLED');
  assert.deepEqual(await codesOf(ends), ['ok', 'MODULE_CANCELLED', 'returned']);
  assert.deepEqual([begun(), lives(pid)], [[0, 1], false]);
});

test('cancelling a call that has just ended spares the next one [full]', { skip }, async (t) => {
  const { stream, executor, began, release } = await lab(t);
  const { ends, fences } = stream(['0', 'stopSupervisor()', 'blockUntilReleased()']);
  await began(2);
  executor.cancel(fences[1]!, 'now', 'MODULE_CANCELLED');
  await new Promise(setImmediate);
  process.kill(executor.supervisorPid!, 'SIGCONT');
  await ends[1];
  release();
  assert.deepEqual(await codesOf(ends.slice(2)), ['ok']);
});

test('a timeout counts from the start of its own call [full]', { skip }, async (t) => {
  const { stream } = await lab(t);
  const spec = { timeoutMs: 1000 };
  const { ends } = stream([
    '0',
    'block(1200)',
    { code: '2', spec },
    { code: 'blockUntilReleased()', spec },
    '4',
  ]);
  assert.deepEqual(await codesOf(ends), ['ok', 'ok', 'ok', 'MODULE_TIMEOUT', 'returned']);
  const { durationMs } = (await ends[3]) as Outcome;
  assert.ok(durationMs >= spec.timeoutMs, `${durationMs} ms`);
});

test('a process that dies fails only the call in progress [full]', { skip }, async (t) => {
  const { stream, executor, begun, pid } = await lab(t);
  const die = 'process.kill(process.pid, "SIGKILL")';
  const { ends } = stream(['0', 'stopSupervisor()', '2', die, '4', '5']);
  assert.ok(await until(() => !lives(pid)));
  process.kill(executor.supervisorPid!, 'SIGCONT');
  const expected = ['ok', 'ok', 'ok', 'MODULE_SIGNAL', 'returned', 'returned'];
  assert.deepEqual(await codesOf(ends), expected);
  assert.deepEqual(begun(), [0, 1, 2, 3]);
});

test('no call follows a failure, and a shared process is retired [full]', { skip }, async (t) => {
  const { stream, call, begun, pid } = await lab(t);
  const fails = { task: 'other', code: 'throw new Error("spoiled")' };
  const { ends } = stream(['0', fails, '2']);
  assert.deepEqual(await codesOf(ends), ['ok', 'MODULE_THREW', 'returned']);
  assert.notEqual(pidOf(await call('0')), pid);
  assert.deepEqual(begun(), [0, 1, -1]);
});

test('a call that needs another process gets it in its turn [full]', { skip }, async (t) => {
  const { stream, begun, pid } = await lab(t);
  const { ends } = stream([
    '0',
    { code: '1', submitter: 'another user' },
    '2',
    'writeFileSync("left-behind", "")',
    '4',
  ]);
  const pids = (await Promise.all(ends)).map(pidOf);
  assert.deepEqual(begun(), [0, 1, 2, 3, 4]);
  assert.equal(pids[0], pid);
  assert.notEqual(pids[1], pid);
  assert.notEqual(pids[4], pids[3]);
});

test('a stream does not accumulate large inputs [full]', { skip }, async (t) => {
  const { stream, release } = await lab(t);
  const large = `// ${'x'.repeat(1_500_000)}`;
  const { ends } = stream(['blockUntilReleased()', large, large, large]);
  assert.deepEqual(await codesOf(ends.slice(1)), ['returned', 'returned', 'returned']);
  release();
  assert.deepEqual(await codesOf(ends.slice(0, 1)), ['ok']);
});

test('kill -9 of the node ends a stream and its process [full]', { skip }, async (t) => {
  const journal = join(temporaryFolder(t), 'journal');
  const calls = ['0', '0', 'blockUntilReleased()', '3'].map((code, name) => ({
    journal,
    name,
    code,
  }));
  const init = { workDir: temporaryFolder(t), supervisorProgram: patientSupervisor(t) };
  const program = `
    import { bench } from '${import.meta.resolve('../../harness.ts')}';
    import { taskCall } from '${import.meta.resolve('./task-calls.ts')}';
    const [file, calls, init] = ${JSON.stringify([file, calls, init])};
    const [warm, first, ...others] = calls.map((params) => taskCall(file, 'one', { params }));
    const { executor, run } = bench({ after() {} }, init);
    console.log((await run(warm)).values.pid + '');
    run(first);
    const stream = executor.openStream(first.fence);
    for (const call of others) stream.add(call, { begun() {}, returned() {}, done() {} });`;
  const node = spawn(process.execPath, ['--input-type=module', '-e', program]);
  t.after(() => node.kill('SIGKILL'));
  const pid = Number(String(await once(node.stdout, 'data')));
  assert.ok(await until(() => readFileSync(journal, 'utf8').endsWith('2\n')));
  assert.ok(lives(pid));
  node.kill('SIGKILL');
  assert.ok(await until(() => !lives(pid)));
  assert.equal(readFileSync(journal, 'utf8'), '0\n1\n2\n');
});

test('kill -9 of the supervisor ends a stream and its process [full]', { skip }, async (t) => {
  const { stream, executor, began, begun, pid } = await lab(t);
  const { ends, announced, addLate } = stream(['0', 'blockUntilReleased()', '2']);
  await Promise.all([ends[0], began(1)]);
  process.kill(executor.supervisorPid!, 'SIGKILL');
  assert.deepEqual(await codesOf(ends), ['ok', 'SUPERVISOR_LOST', 'SUPERVISOR_LOST']);
  assert.equal(await addLate(), 'returned');
  assert.deepEqual([begun(), announced.includes(2), lives(pid)], [[0, 1], false, false]);
});

test('a stop signal returns the calls that have not begun [full]', { skip }, async (t) => {
  const { stream, executor, began, release, journal } = await lab(t);
  const { ends } = stream(['0', 'blockUntilReleased()', '2']);
  await began(1);
  process.kill(executor.supervisorPid!, 'SIGTERM');
  assert.equal(await ends[2], 'returned');
  assert.ok(!existsSync(`${journal}.release`));
  release();
  assert.deepEqual(await codesOf(ends), ['ok', 'ok', 'returned']);
});
