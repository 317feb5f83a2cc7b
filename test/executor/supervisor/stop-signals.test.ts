/** A batch system signals the supervisor and all its descendants, in either order. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import type { FilesRef, Outcome } from '../../../src/core/cell/spec/types.ts';
import { executorFileStore } from '../../../src/executor/node/executor-file-store.ts';
import { killQuietly } from '../../../src/executor/process/process-killer.ts';
import { readProcesses } from '../../../src/executor/process/process-table.ts';
import type { Execution } from '../../../src/ports/executor.ts';
import { SIGNAL_SPREAD_MS } from '../../../src/records/limits.ts';
import { testBlobs } from '../../support/node-blobs.ts';
import { lacksPython, python } from '../drivers/python/support.ts';
import { bench, bundled, command, steps, temporaryFolder, until } from '../harness.ts';
import { heldSignalWait } from './held-signal-wait.ts';

const skip = process.platform !== 'linux' && 'needs Linux';
const spec = { checkpoint: { folder: 'state', everyMs: 3_600_000 } };
/** The supervisor usually needs less than this to rule out a child process that has ended. */
const SAMPLED_MS = 3_000;

/** Starts an execution, and waits until it has created the file `$MARKS/ready`. */
async function begin(t: TestContext, execution: Execution, graceMs = 60_000) {
  const marks = temporaryFolder(t);
  const blobs = testBlobs(join(marks, 'blobs'));
  const files = executorFileStore(blobs.store);
  const { executor, notes } = bench(t, { files, graceMs, supervisorProgram: heldSignalWait(t) });
  const kept: FilesRef[] = [];
  const ended = new Promise<Outcome>((resolve) =>
    executor.start({ ...execution, env: { MARKS: marks } }, resolve, (ref) => kept.push(ref)),
  );
  const has = (name: string): boolean => existsSync(join(marks, name));
  assert.ok(await until(() => has('ready')));
  const supervisor = executor.supervisorPid!;
  const table = readProcesses();
  const below = (parent: number): number[] =>
    table.filter(({ ppid }) => ppid === parent).flatMap(({ pid }) => [pid, ...below(pid)]);
  return {
    ended,
    has,
    mark: (name: string) => writeFileSync(join(marks, name), ''),
    signalModules(): void {
      for (const pid of below(supervisor)) killQuietly(pid, 'SIGTERM');
    },
    async signalSupervisor(): Promise<void> {
      process.kill(supervisor, 'SIGTERM');
      await until(
        () =>
          executor.running().length === 0 ||
          notes.some(({ event }) => event === 'modules-interrupted'),
      );
    },
    async checkpoint(): Promise<string | undefined> {
      const [file] = kept[0] === undefined ? [] : await blobs.node.files(kept[0].cid);
      return file && readFileSync(files.pathOf(file.cid), 'utf8').trim();
    },
  };
}

const training = (code: number): string =>
  `trap 'echo saved >> state/n; : > $MARKS/saved; exit ${code}' TERM; : > $MARKS/ready; while :; do sleep 0.05 || :; done`;
/** Ends its output on SIGTERM, some time before it exits. */
const producer = training(0).replace('exit 0', 'exec sleep 5 >&-');
const js = (body: string): Execution =>
  bundled(
    `import { existsSync, writeFileSync } from 'node:fs';
    import { execFileSync, spawn } from 'node:child_process';
    import { setTimeout } from 'node:timers/promises';
    const mark = (name) => writeFileSync(process.env.MARKS + '/' + name, '');
    export async function run({ signal }) { ${body} }`,
    'run',
    { spec },
  );
const py = (...lines: string[]): Execution =>
  python(
    [
      'import os, pathlib, signal, subprocess, time\ndef run(context):',
      'marks = pathlib.Path(context.env["MARKS"])',
      ...lines,
    ].join('\n  '),
    'run',
    { spec },
  );
/** Python code that installs a harmless C function as a handler, as a native library would. */
const nativeHandler = (name: string): string =>
  `import ctypes; libc = ctypes.CDLL(None); libc.signal(signal.${name}, libc.abs)`;
const optionsFor = (name: string) => ({ skip: skip || (name.includes('Python') && lacksPython) });

const trainings: Record<string, Execution> = {
  'a command that exits with 0': command(training(0), { spec }),
  'a command that exits with 143': command(training(143), { spec }),
  'a shell that exits before its child has saved': command(
    `trap ': > $MARKS/saved; exit 0' TERM; (${training(0).replace('echo', 'sleep 0.3; echo')}) & wait`,
    { spec },
  ),
  'a step that exits with 0': steps([training(0), ': > $MARKS/released'], { spec }),
  'a step that may fail': steps(
    [{ command: training(1), continueOnError: 'true' }, ': > $MARKS/released'],
    { spec },
  ),
  'a function with a handler': js(`
    await new Promise((resolve) => { process.once('SIGTERM', resolve); mark('ready'); });
    writeFileSync('state/n', 'saved'); mark('saved');`),
  'a function that replaces all handlers': js(`
    process.removeAllListeners('SIGTERM');
    await new Promise((resolve) => { process.on('SIGTERM', resolve); mark('ready'); });
    writeFileSync('state/n', 'saved'); mark('saved');`),
  'a function with a child process': js(
    `execFileSync('sh', ['-c', ${JSON.stringify(training(0))}]);`,
  ),
  'a function that only reads from a child process': js(
    `await spawn('sh', ['-c', ${JSON.stringify(producer)}]).stdout.toArray();`,
  ),
  'a Python function that only reads from a child process': py(
    `subprocess.Popen(${JSON.stringify(producer)}, shell=True, stdout=subprocess.PIPE).stdout.read()`,
  ),
  'a Python function with a handler': py(
    'stops = []',
    'before = signal.signal(signal.SIGTERM, lambda *_: stops.append(1))',
    '(marks / "ready").touch()',
    'while not stops: time.sleep(0.01)',
    'signal.signal(signal.SIGTERM, before)',
    'pathlib.Path("state/n").write_text("saved"); (marks / "saved").touch()',
  ),
  'a Python function with a child process': py(
    `subprocess.run(${JSON.stringify(training(0))}, shell=True)`,
  ),
};

for (const [name, execution] of Object.entries(trainings))
  for (const order of ['before', 'after'])
    test(
      `${name} is requeued with its checkpoint if signalled ${order} the supervisor [full]`,
      optionsFor(name),
      async (t) => {
        const one = await begin(t, execution);
        if (order === 'after') await one.signalSupervisor();
        one.signalModules();
        assert.ok(await until(() => one.has('saved')));
        // In one order, this is the repeated signal that srun sends.
        await one.signalSupervisor();
        assert.equal((await one.ended).error?.code, 'NODE_STOPPING');
        assert.equal(await one.checkpoint(), 'saved');
        assert.ok(!one.has('released'));
      },
    );

for (const [name, execution] of Object.entries({
  'a function': js(
    `mark('ready'); while (!existsSync(process.env.MARKS + '/go')) await setTimeout(10);`,
  ),
  'a Python function': py(
    '(marks / "ready").touch()',
    'while not (marks / "go").exists(): time.sleep(0.01)',
  ),
  'a Python function with a native handler for another signal': py(
    nativeHandler('SIGINT'),
    '(marks / "ready").touch()',
    'while not (marks / "go").exists(): time.sleep(0.01)',
  ),
  'a Python function with an unused handler': py(
    'before = signal.signal(signal.SIGTERM, print)',
    'assert signal.getsignal(signal.SIGTERM) is print',
    'assert signal.signal(signal.SIGTERM, before) is print',
    'signal.signal(signal.SIGINT, print)',
    '(marks / "ready").touch()',
    'while not (marks / "go").exists(): time.sleep(0.01)',
  ),
}))
  test(
    `${name} that completes within its grace period succeeds [full]`,
    optionsFor(name),
    async (t) => {
      const one = await begin(t, execution);
      one.signalModules();
      await one.signalSupervisor();
      one.mark('go');
      assert.equal((await one.ended).error, null);
    },
  );

for (const [name, execution] of Object.entries({
  'a function': js(
    `mark('ready'); while (!signal.aborted) await setTimeout(10); writeFileSync('state/n', 'saved');`,
  ),
  'a command': command(training(0), { spec }),
}))
  test(
    `${name} that misses the signal is stopped after its grace period [full]`,
    { skip },
    async (t) => {
      const one = await begin(t, execution, 2_000);
      await one.signalSupervisor();
      assert.equal((await one.ended).error?.code, 'NODE_STOPPING');
      assert.equal(await one.checkpoint(), 'saved');
    },
  );

for (const [name, execution] of Object.entries({
  'a function': js(
    `execFileSync('true'); mark('ready'); while (!existsSync(process.env.MARKS + '/go')) await setTimeout(10);`,
  ),
  'a Python function': py(
    'subprocess.run("true"); (marks / "ready").touch()',
    'while not (marks / "go").exists(): time.sleep(0.01)',
  ),
}))
  test(
    `${name} succeeds if its child ended well before the signal [full]`,
    optionsFor(name),
    async (t) => {
      const succeedsAfter = async (delayMs: number): Promise<boolean> => {
        const one = await begin(t, execution);
        await setTimeout(delayMs);
        one.signalModules();
        await one.signalSupervisor();
        one.mark('go');
        return (await one.ended).ok;
      };
      // A busy machine samples its processes less often.
      assert.ok((await succeedsAfter(SAMPLED_MS)) || (await succeedsAfter(5 * SAMPLED_MS)));
    },
  );

for (const [name, cleanUp] of Object.entries({
  'stays installed': 'pass',
  'is reset to the default': 'libc.signal(signal.SIGTERM, None)',
  'is replaced from Python': 'signal.signal(signal.SIGTERM, signal.getsignal(signal.SIGTERM))',
}))
  test(
    `a Python function is requeued if it has a native handler that ${name} [full]`,
    optionsFor('Python'),
    async (t) => {
      const execution = py(
        nativeHandler('SIGTERM'),
        '(marks / "ready").touch()',
        'while not (marks / "go").exists(): time.sleep(0.01)',
        cleanUp,
      );
      const one = await begin(t, execution);
      one.signalModules();
      await one.signalSupervisor();
      one.mark('go');
      assert.equal((await one.ended).error?.code, 'NODE_STOPPING');
    },
  );

const laterChild = `subprocess.run("true"); time.sleep(${SAMPLED_MS / 1000})`;
const sleeper = '": > $MARKS/ready; exec sleep 60", shell=True';
for (const [name, execution] of Object.entries({
  'a later child': py(laterChild, `subprocess.run(${sleeper})`),
  'a later child that it never waits for': py(
    laterChild,
    `global child; child = subprocess.Popen(${sleeper}, stdout=subprocess.PIPE); child.stdout.read()`,
  ),
  'a child long before the return': py(
    `subprocess.run(${sleeper})`,
    `time.sleep(${SAMPLED_MS / 1000})`,
  ),
  'the daemon of an earlier child': py(
    'child = subprocess.Popen("setsid sleep 60 & echo $!", shell=True, stdout=subprocess.PIPE)',
    `child.wait(); time.sleep(${SAMPLED_MS / 1000}); (marks / "ready").touch()`,
    'while not (marks / "go").exists(): time.sleep(0.01)',
    'os.kill(int(child.stdout.readline()), signal.SIGTERM); child.stdout.read()',
  ),
}))
  test(
    `a Python function is requeued if the signal ends ${name} [full]`,
    optionsFor('Python'),
    async (t) => {
      const one = await begin(t, execution);
      await one.signalSupervisor();
      one.signalModules();
      one.mark('go');
      assert.equal((await one.ended).error?.code, 'NODE_STOPPING');
    },
  );

for (const [name, execution] of Object.entries({
  command: command('exit 1', { spec }),
  function: js(`throw new Error('no');`),
}))
  test(`a failed ${name} offers its slot while its result waits [full]`, { skip }, async (t) => {
    const files = executorFileStore(testBlobs(temporaryFolder(t)).store);
    const { executor } = bench(t, { files });
    const reports: unknown[] = [];
    await new Promise((resolve) =>
      executor.start(execution, resolve, undefined, (waiting) => reports.push(waiting)),
    );
    assert.equal(reports[0], 'failure');
  });

test(
  'the checkpoint of a command that the signal has killed is not saved [full]',
  { skip },
  async (t) => {
    const one = await begin(
      t,
      command('echo half > state/n; : > $MARKS/ready; sleep 1000', { spec }),
    );
    await one.signalSupervisor();
    one.signalModules();
    assert.equal((await one.ended).error?.code, 'NODE_STOPPING');
    assert.equal(await one.checkpoint(), undefined);
  },
);

test(
  'a long command frees its slot while its result waits, and a short one does not wait [full]',
  { skip },
  async (t) => {
    const { executor } = bench(t, { supervisorProgram: heldSignalWait(t) });
    const signalAtExit = (): void => void process.kill(executor.supervisorPid!, 'SIGTERM');
    const run = (text: string): Promise<Outcome> =>
      new Promise((resolve) => executor.start(command(text), resolve, undefined, signalAtExit));
    assert.equal((await run('true')).error, null);
    assert.equal((await run('sleep 1.1')).error?.code, 'NODE_STOPPING');
  },
);

test(
  'an effectful module waits for a signal between a long step and the next [full]',
  { skip },
  async (t) => {
    const times = join(temporaryFolder(t), 'times');
    const stamp = `date +%s%N >> ${times}`;
    const { run } = bench(t);
    await run(steps([`sleep 1.1; ${stamp}`, stamp], { spec: { effectful: true } }));
    const [endNs, startNs] = readFileSync(times, 'utf8').split('\n').map(Number);
    // A busy machine can only lengthen the gap. A timer may fire slightly early.
    assert.ok((startNs! - endNs!) / 1e6 > 0.9 * SIGNAL_SPREAD_MS);
  },
);
