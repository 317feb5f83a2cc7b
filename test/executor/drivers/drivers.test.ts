/** The behaviour that every driver must have on cancellation, timeout, the fence deadline and the death of its node. */
import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import type { ModuleSpec, Outcome } from '../../../src/core/cell/spec/types.ts';
import { drivers } from '../../../src/executor/drivers/registry.ts';
import type { ExecutorInit } from '../../../src/executor/node/executor-init.ts';
import { type NodeAction, actionKinds } from '../../../src/records/actions.ts';
import { bench, launchersOf, lives, temporaryFolder, until } from '../harness.ts';
import { HELD_TIMEOUT_MS, heldTimeouts } from '../held-timeouts.ts';
import { fixtures, functions, type Behaviour, type Fixture } from './fixtures.ts';

const GRACE_MS = 300;
/** A grace period that outlasts the test, so that waiting for it is a failure. */
const ENDLESS_GRACE_MS = 600_000;
/**
 * Leases rely on processes ending within a second of their node's death or fence deadline. This limit leaves room for
 * a busy machine.
 */
const PROMPT_MS = 5_000;
const types = Object.keys(actionKinds).filter((type) => type !== 'worker') as NodeAction['type'][];
const needsProc = process.platform === 'linux' ? false : 'needs /proc';

test('every action type has an executor driver and a test fixture', () => {
  for (const type of types) {
    assert.ok(fixtures[type]?.length > 0, `add a fixture for "${type}" to fixtures.ts`);
    for (const fixture of fixtures[type])
      assert.equal(fixture.execution('succeeds').spec.action.type, type);
    assert.equal(
      drivers[type].createJobFactory !== undefined,
      actionKinds[type].killable,
      `"${type}" must run in the supervisor if and only if it is killable`,
    );
  }
});

for (const type of types)
  for (const fixture of fixtures[type] ?? []) {
    const { killable } = actionKinds[type];
    const cases = [...commonCases(killable), ...(killable ? killableCases() : unkillableCases())];
    const skip =
      (killable && process.platform === 'win32' && 'needs POSIX signals') ||
      (fixture.skip ?? false);
    const tag = fixture.isSlow === true ? ' [full]' : '';
    for (const [name, body] of cases)
      test(`${fixture.name}: ${name}${tag}`, { skip }, (t) => body(t, fixture));
  }

type Case = readonly [name: string, body: (t: TestContext, fixture: Fixture) => Promise<void>];

function commonCases(killable: boolean): Case[] {
  return [
    [
      'cancel asks the execution to stop, and its late success does not count',
      async (t, fixture) => {
        const { start, executor } = await lab(t, fixture, ENDLESS_GRACE_MS);
        const running = await start('cooperative');
        assert.deepEqual(executor.running(), [running.fence]);
        executor.cancel(running.fence, 'grace', 'MODULE_CANCELLED');
        const { error, values, tail } = await running.ended;
        assert.deepEqual([error?.code, values], ['MODULE_CANCELLED', {}]);
        assert.equal(running.stopNotice(), fixture.stopNotice('MODULE_CANCELLED'));
        if (killable) assert.equal(tail, 'stopping\n');
        await setImmediate();
        assert.deepEqual([executor.running(), running.outcomes.length], [[], 1]);
      },
    ],
    [
      'cancel "now" does not wait for the grace period, and the first code is reported',
      async (t, fixture) => {
        const { start, executor } = await lab(t, fixture, ENDLESS_GRACE_MS);
        const running = await start('stubborn', { effectful: killable });
        executor.cancel(running.fence, 'now', 'MODULE_FENCED');
        executor.cancel(running.fence, 'grace', 'MODULE_CANCELLED');
        executor.cancel(running.fence + 1_000_000, 'now', 'MODULE_CANCELLED');
        assert.equal((await running.ended).error?.code, 'MODULE_FENCED');
        assert.deepEqual(executor.running(), []);
        if (killable) assert.deepEqual(running.living(), []);
      },
    ],
    [
      'a timeout asks the execution to stop, and ends one that ignores the request',
      async (t, fixture) => {
        const { supervisorProgram, release } = heldTimeouts(t);
        const { start, run } = await lab(t, fixture, GRACE_MS, { supervisorProgram });
        // An action that is not killable runs in this process, and starts before any timer fires.
        const timeoutMs = killable ? HELD_TIMEOUT_MS : 100;
        const [cooperative, stubborn] = await Promise.all([
          start('cooperative', { timeoutMs, graceMs: ENDLESS_GRACE_MS }),
          start('stubborn', { timeoutMs }),
        ]);
        release();
        assert.equal((await cooperative.ended).error?.code, 'MODULE_TIMEOUT');
        assert.equal(cooperative.stopNotice(), fixture.stopNotice('MODULE_TIMEOUT'));
        const { error, durationMs } = await stubborn.ended;
        assert.equal(error?.code, 'MODULE_TIMEOUT');
        assert.ok(error.message.includes(`${timeoutMs / 1000} s`), error.message);
        const overMs = durationMs - timeoutMs - (killable ? GRACE_MS : 0);
        assert.ok(overMs >= -10, `${durationMs} ms`);
        if (killable) assert.deepEqual(stubborn.living(), []);
        assert.ok((await run(fixture.execution('succeeds'))).ok);
      },
    ],
    [
      'after the fence deadline, only executions that are not exclusive start',
      async (t, fixture) => {
        const { run, executor } = await lab(t, fixture, GRACE_MS);
        executor.setFenceDeadline(performance.now() - 1);
        const fenced = await run(fixture.execution('succeeds', { spec: { effectful: true } }));
        assert.equal(fenced.error?.code, 'MODULE_FENCED');
        assert.ok((await run(fixture.execution('succeeds'))).ok);
      },
    ],
    [
      'stopping the executor ends the execution',
      async (t, fixture) => {
        const { start, executor } = await lab(t, fixture, ENDLESS_GRACE_MS);
        const running = await start('stubborn');
        await new Promise<void>((resolve) => executor.stop(resolve));
        assert.equal((await running.ended).error?.code, 'NODE_STOPPING');
        if (killable) assert.deepEqual(running.living(), []);
      },
    ],
    [
      'kill -9 of the node ends all processes promptly',
      async (t, fixture) => {
        const node = await startNode(t, fixture, killable);
        assert.equal(node.supervisor !== undefined, killable);
        const launchers = launchersOf(node.supervisor);
        const all = [...node.plain, ...node.effectful, ...launchers, ...launchersOf(...launchers)];
        if (node.supervisor !== undefined) all.push(node.supervisor);
        assert.ok(all.every(lives));
        node.child.kill('SIGKILL');
        // The supervisor of a container waits until the engine has removed it.
        const prompt = fixture.isContainer ? [...node.plain, ...node.effectful] : all;
        assert.ok(await until(() => !prompt.some(lives), PROMPT_MS));
        await until(() => !all.some(lives));
        assert.deepEqual(all.filter(lives), []);
      },
    ],
  ];
}

function killableCases(): Case[] {
  return [
    [
      'an execution that ignores cancel is killed with all its processes after the grace period',
      async (t, fixture) => {
        const { start, executor } = await lab(t, fixture, GRACE_MS);
        const running = await start('stubborn');
        const from = performance.now();
        executor.cancel(running.fence, 'grace', 'MODULE_CANCELLED');
        assert.equal((await running.ended).error?.code, 'MODULE_CANCELLED');
        const tookMs = performance.now() - from;
        assert.ok(tookMs >= GRACE_MS - 10, `${tookMs} ms`);
        assert.deepEqual(running.living(), []);
      },
    ],
    [
      'the fence deadline kills exclusive executions, and only those, while the node hangs',
      async (t, fixture) => {
        const { child, messages, plain, effectful } = await startNode(t, fixture, true);
        assert.ok(effectful.every(lives));
        const from = performance.now();
        child.kill('SIGUSR2');
        assert.ok(await until(() => messages.length >= 2));
        child.kill('SIGSTOP');
        assert.ok(await until(() => !effectful.some(lives), PROMPT_MS));
        const tookMs = performance.now() - from;
        assert.ok(tookMs > 900, `${tookMs} ms`);
        assert.ok(plain.every(lives));
        child.kill('SIGCONT');
        assert.ok(await until(() => messages.length > 2));
        assert.deepEqual(messages.slice(2), [{ code: 'MODULE_FENCED' }]);
        child.kill('SIGKILL');
        assert.ok(await until(() => !plain.some(lives)));
      },
    ],
    [
      'after kill -9 of both node and supervisor, the next start kills the orphaned processes',
      async (t, fixture) => {
        const { child, supervisor, workDir, plain } = await startNode(t, fixture, false);
        assert.ok(supervisor !== undefined);
        const launchers = launchersOf(supervisor);
        process.kill(supervisor, 'SIGSTOP');
        child.kill('SIGKILL');
        process.kill(supervisor, 'SIGKILL');
        assert.ok(await until(() => !lives(supervisor)));
        // A container needs no next start, because it ends with its supervisor.
        if (fixture.isContainer) return assert.ok(await until(() => !plain.some(lives)));
        assert.ok(plain.every(lives));
        const { executor, notes } = bench(t, { workDir });
        await executor.warmUp();
        assert.ok(notes.some((note) => note.event === 'orphans-killed'));
        assert.deepEqual([...plain, ...launchers].filter(lives), []);
      },
    ],
  ];
}

function unkillableCases(): Case[] {
  return [
    [
      'cancel reports at once, without a grace period',
      async (t, fixture) => {
        const { start, executor } = await lab(t, fixture, ENDLESS_GRACE_MS);
        const running = await start('stubborn');
        executor.cancel(running.fence, 'grace', 'MODULE_CANCELLED');
        assert.deepEqual(executor.running(), []);
        assert.equal((await running.ended).error?.code, 'MODULE_CANCELLED');
      },
    ],
    [
      'an exclusive execution is refused, because the fence deadline could not end it',
      async (t, fixture) => {
        const { run } = await lab(t, fixture, GRACE_MS);
        const { error } = await run(fixture.execution('succeeds', { spec: { effectful: true } }));
        assert.equal(error?.code, 'MODULE_SPAWN');
        assert.match(error.message, /may not be effectful/);
      },
    ],
  ];
}

test(
  'an executor driver cleans up orphans at startup and before a supervisor crash is reported',
  { skip: needsProc },
  async (t) => {
    const prefixes: string[] = [];
    drivers.registered.sweep = async (prefix) => prefixes.push(prefix) > 1;
    t.after(() => delete drivers.registered.sweep);
    const { start, executor, notes } = await lab(t, fixtures.run[0]!, GRACE_MS);
    await executor.warmUp();
    assert.ok(
      notes.some(({ event }) => event === 'orphans-alive'),
      'the first sweep failed',
    );
    const running = await start('stubborn');
    const environ = readFileSync(`/proc/${running.living()[0]}/environ`, 'utf8');
    process.kill(executor.supervisorPid!, 'SIGKILL');
    assert.equal((await running.ended).error?.code, 'SUPERVISOR_LOST');
    assert.equal(prefixes.length, 2);
    for (const prefix of prefixes) assert.ok(environ.includes(`SKEIN_EXECUTION=${prefix}`), prefix);
  },
);

/** Creates an executor in this process. Its `start` resolves when the action is ready. */
async function lab(
  t: TestContext,
  fixture: Fixture,
  graceMs: number,
  options: Partial<ExecutorInit> = {},
) {
  const tools = bench(t, {
    graceMs,
    registered: functions,
    maxLaunchers: fixture.maxLaunchers ?? Infinity,
    ...options,
  });
  await fixture.prepare?.(tools.executor);
  const start = async (behaviour: Behaviour, spec: Partial<ModuleSpec> = {}) => {
    const env = { PIDS: emptyFile(t, fixture), STOPPED: emptyFile(t, fixture) };
    const execution = fixture.execution(behaviour, { env, spec });
    const outcomes: Outcome[] = [];
    const { promise: ended, resolve } = Promise.withResolvers<Outcome>();
    tools.executor.start(execution, (outcome) => {
      outcomes.push(outcome);
      resolve(outcome);
    });
    const pids = await waitForPids(
      env.PIDS,
      behaviour === 'stubborn' ? fixture.processes : 1,
      fixture,
    );
    return {
      fence: execution.fence,
      ended,
      outcomes,
      living: () => pids.filter(lives),
      stopNotice: () => readFileSync(env.STOPPED, 'utf8'),
    };
  };
  return { ...tools, start };
}

interface NodeProcess {
  readonly child: ChildProcess;
  readonly supervisor: number | undefined;
  readonly workDir: string;
  readonly messages: readonly { readonly supervisor?: number; readonly code?: string }[];
  /** The process IDs of the ordinary execution and of the effectful one. */
  readonly plain: readonly number[];
  readonly effectful: readonly number[];
}

/** Starts ../host-program.ts and waits until its executions are running. */
async function startNode(
  t: TestContext,
  fixture: Fixture,
  withEffectful: boolean,
): Promise<NodeProcess> {
  const workDir = temporaryFolder(t);
  const files = withEffectful
    ? [emptyFile(t, fixture), emptyFile(t, fixture)]
    : [emptyFile(t, fixture)];
  const program = join(import.meta.dirname, '../host-program.ts');
  const child = spawn(process.execPath, [program, workDir, fixture.name, ...files], {
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  });
  t.after(() => child.kill('SIGKILL'));
  const messages: NodeProcess['messages'][number][] = [];
  child.on('message', (message: object) => messages.push(message));
  assert.ok(await until(() => messages.length > 0));
  const supervisor = messages[0]?.supervisor;
  const [plain = [], effectful = []] = await Promise.all(
    files.map((file) => waitForPids(file, fixture.processes, fixture)),
  );
  return { child, supervisor, workDir, messages, plain, effectful };
}

function emptyFile(t: TestContext, { directory }: Fixture): string {
  const file = join(temporaryFolder(t, directory), 'file');
  writeFileSync(file, '');
  return file;
}

async function waitForPids(file: string, count: number, fixture: Fixture): Promise<number[]> {
  const read = (): number[] => readFileSync(file, 'utf8').split('\n').slice(0, -1).map(Number);
  assert.ok(await until(() => read().length >= count), 'the action did not start');
  let pids: number[] = [];
  const areFound = await until(() => {
    pids = read().map((pid) => fixture.outerPid?.(pid, file) ?? pid);
    return !pids.some(Number.isNaN);
  });
  assert.ok(areFound, `not all processes of ${read().join(', ')} were found: ${pids.join(', ')}`);
  return pids;
}
