/**
 * A command started by a launcher gets the same environment and guarantees as one started by the
 * supervisor.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { SIGNAL_SPREAD_MS } from '../../../../src/records/limits.ts';
import {
  LAUNCHER_NAME,
  launcherProgram,
} from '../../../../src/executor/drivers/command/launcher-program.ts';
import { Launchers } from '../../../../src/executor/drivers/command/launchers.ts';
import { readProcesses } from '../../../../src/executor/process/process-table.ts';
import { findPerl } from '../../../../src/executor/process/start-program.ts';
import {
  bench,
  command,
  hasLaunchers,
  launchersOf,
  lives,
  steps,
  temporaryFolder,
  until,
  withLaunchers,
  type Bench,
} from '../../harness.ts';
import { lacks } from '../../../support/portable.ts';

const skip = hasLaunchers ? false : 'needs Perl, and Linux on x64 or arm64';

/** A script prefix that fails unless a launcher started the command. */
const LAUNCHED = `read -r parent < /proc/$PPID/comm; test "$parent" = ${LAUNCHER_NAME};`;

/** Runs a command once a launcher is ready for it. */
async function launched(lab: Bench, ...[text, options]: Parameters<typeof command>) {
  await withLaunchers(lab.executor, 1);
  return lab.run(command(text, options));
}

function pidFile(t: TestContext): { file: string; pids: () => number[] } {
  const file = join(temporaryFolder(t), 'pids');
  writeFileSync(file, '');
  return { file, pids: () => readFileSync(file, 'utf8').split('\n').filter(Boolean).map(Number) };
}

test(
  'a command sees the same environment with and without a launcher process',
  { skip: skip || lacks('nice') },
  async (t) => {
    const lab = bench(t);
    const found = temporaryFolder(t);
    const env = {
      'no-identifier.1': 'kept',
      EMPTY: '',
      TEXT: `a=b ä 漢 \n '"$(exit 3)\`exit 3\` @{[ exit ]} \\`,
      PERL5OPT: '-Mnone',
      LC_PAPER: 'none',
      'BASH_FUNC_greet%%': '() { echo hello; }',
    };
    const look = (name: string): string => `{
    tr '\\0' '\\n' < /proc/$$/environ; tr '\\0' '\\n' < /proc/$$/cmdline; env; greet
    umask; cat /proc/$$/limits /proc/$$/oom_score_adj; nice; trap -p; pwd; echo "$0 $# $-"
    grep -E '^(Sig(Blk|Ign)|ShdPnd|NoNewPrivs|Cpus_allowed):' /proc/self/status
    read -r _ _ _ _ group session terminal _ < /proc/$$/stat
    echo "group $((group - $$)), session $((session - $$)), terminal $terminal"
    wc -c; readlink /proc/self/fd/0; grep -h flags /proc/self/fdinfo/[02]; ls /proc/self/fd
  } > ${found}/${name}; test /dev/stdout -ef /dev/stderr; cat /proc/$PPID/comm`;
    const without = bench(t, { maxLaunchers: 0 });
    const direct = await without.run(command(look('a'), { env, fence: 9001 }));
    const other = await launched(lab, look('b'), { env, fence: 9001 });
    assert.deepEqual([direct.error, other.error], [null, null], direct.tail + other.tail);
    assert.notEqual(direct.tail, `${LAUNCHER_NAME}\n`);
    assert.equal(other.tail, `${LAUNCHER_NAME}\n`);
    const [first, second] = ['a', 'b'].map((name) =>
      readFileSync(join(found, name), 'utf8')
        .replaceAll(without.workDir, lab.workDir)
        .replaceAll(/\/[^/]+\/x\d+\b/g, '/x')
        .replaceAll(/^(SKEIN_EXECUTION=).+$/gm, '$1'),
    );
    assert.equal(second, first);
    assert.match(second ?? '', /^group 0, session 0, terminal 0\n0\n\/dev\/null$/m);
    assert.match(second ?? '', /^SigBlk:\s0+\nSigIgn:\s0+$/m);
    assert.ok(second?.includes(`TEXT=${env.TEXT}\n`) && second.includes('no-identifier.1=kept\n'));
  },
);

test(
  'the command launcher distinguishes termination by a signal from a normal exit [full]',
  { skip },
  async (t) => {
    const lab = bench(t);
    const direct = bench(t, { maxLaunchers: 0 });
    for (const [script, message, exitCode] of [
      ['exit 3', 'exit code 3', 3],
      ['exit 255', 'exit code 255', 255],
      ['exit 139', 'exit code 139: a command was ended by SIGSEGV', 139],
      ['ulimit -c 0; kill -ABRT $$', 'ended by SIGABRT', null],
      ['ulimit -c 0; kill -FPE $$', 'ended by SIGFPE', null],
      ['kill -INT $$', 'ended by SIGINT', null],
      ['kill -KILL 0', 'ended by SIGKILL', null],
      // An orphan that exits first must not be mistaken for the command.
      ['(sh -c "exit 7" &); sleep 0.1; exit 4', 'exit code 4', 4],
    ] as const) {
      for (const outcome of [
        await launched(lab, `${LAUNCHED} ${script}`),
        await direct.run(command(script)),
      ])
        assert.deepEqual([outcome.error?.message, outcome.exitCode], [message, exitCode], script);
    }
  },
);

test(
  'the command launcher detects real-time signals when many commands run at startup [full]',
  { skip },
  async (t) => {
    const { run } = bench(t);
    // Without a launcher, a child that holds the output pipe always hides the signal.
    const held = 'sleep 1000 & kill -35 $$';
    const executions = Array.from({ length: 4 }, () => [
      command(held),
      command(held, { env: { 'A-B': 'x'.repeat(100_000) } }),
      steps(['sleep 1000 &', held]),
      command('echo before; kill -35 $$; echo after'),
      command(`exec sh -c 'kill -35 $$'`),
    ]).flat();
    for (const { error, exitCode } of await Promise.all(executions.map((each) => run(each))))
      assert.deepEqual([error?.message, exitCode], ['exit code 163', 163]);
    assert.equal((await run(command('kill -40 $$'))).exitCode, 168);
  },
);

test(
  'the command launcher captures all output, whether short, long or delayed [full]',
  { skip },
  async (t) => {
    const lab = bench(t);
    const tailOf = async (script: string): Promise<string> =>
      (await launched(lab, `${LAUNCHED} ${script}`)).tail;
    assert.equal(await tailOf('echo a; echo b > /dev/stderr; echo c'), 'a\nb\nc\n');
    const much = await tailOf('head -c 1000000 /dev/zero | tr "\\0" z');
    const [, cut, rest] = /^\[(\d+) bytes cut\]\n(z+)$/.exec(much) ?? [];
    assert.equal(Number(cut) + Number(rest?.length), 1_000_000);
    // Late output is awaited only briefly, so a busy machine may miss it.
    const late = `echo a; (while test -e /proc/$$; do :; done; echo b) &`;
    let tail = await tailOf(late);
    for (let left = 10; tail === 'a\n' && left > 0; left -= 1) tail = await tailOf(late);
    assert.equal(tail, 'a\nb\n');
  },
);

test(
  "a command's text and variable values never appear in process arguments [full]",
  { skip },
  async (t) => {
    const lab = bench(t);
    const { file, pids } = pidFile(t);
    const secret = `secret${process.pid}`;
    const script = `${LAUNCHED} : ${secret}; echo $$ >> ${file}; sleep 1000`;
    void launched(lab, script, { env: { TOKEN: secret } });
    assert.ok(await until(() => pids().length === 1));
    const launchers = launchersOf(lab.executor.supervisorPid);
    for (const pid of [...pids(), ...launchers])
      assert.ok(!readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes(secret));
  },
);

test(
  'invalid or large environment variables behave the same with and without a launcher process [full]',
  { skip },
  async (t) => {
    const lab = bench(t);
    const zero = await launched(lab, 'true', { env: { X: 'a\0PATH=b' } });
    assert.equal(zero.error?.code, 'MODULE_SPAWN');
    const tooBig = await launched(lab, 'true', { env: { 'A-B': 'x'.repeat(200_000) } });
    assert.match(tooBig.error?.message ?? '', /E2BIG/);
    for (const length of [40_000, 100_000])
      assert.equal(
        (await launched(lab, 'echo ${#X}', { env: { X: 'x'.repeat(length) } })).tail,
        `${length}\n`,
      );
  },
);

test(
  'reports a shell that cannot be executed as a start error, not an exit code [full]',
  { skip },
  async (t) => {
    const folder = temporaryFolder(t);
    const path = process.env['PATH'];
    t.after(() => void (process.env['PATH'] = path));
    spawnSync('bash', ['-c', 'ln -s "$BASH" "$0"', join(folder, 'bash')]);
    process.env['PATH'] = `${folder}:${path}`;
    const lab = bench(t);
    await withLaunchers(lab.executor, 1);
    rmSync(join(folder, 'bash'));
    const { error, exitCode } = await lab.run(command('true'));
    assert.deepEqual(error, {
      code: 'MODULE_SPAWN',
      message: 'the shell could not be started (ENOENT)',
    });
    assert.equal(exitCode, null);
  },
);

test(
  'the command launcher kills leftover processes, even those that cleared their environment [full]',
  { skip },
  async (t) => {
    const lab = bench(t);
    const { file, pids } = pidFile(t);
    const stay = `sh -c 'echo $$ >> ${file}; exec sleep 1000' > /dev/null 2>&1 &`;
    const begun = `until test "$(wc -l < ${file})" = 4; do sleep 0.02; done`;
    const other = launched(
      lab,
      `${LAUNCHED} (setsid env -i ${stay}); until test -e ${file}.end; do sleep 0.05; done`,
    );
    assert.ok(await until(() => pids().length === 1));
    const script = `${LAUNCHED} ${stay} setsid ${stay} setsid env -i ${stay} ${begun}`;
    assert.equal((await launched(lab, script)).error, null);
    assert.ok(await until(() => !pids().slice(1).some(lives)));
    assert.ok(lives(pids()[0] ?? 0), 'the daemon of a command that runs stays');
    writeFileSync(`${file}.end`, '');
    assert.equal((await other).error, null);
    assert.ok(await until(() => !pids().some(lives)));
  },
);

test(
  'a launched command stops gracefully when cancelled, and immediately when the lease expires [full]',
  { skip },
  async (t) => {
    const lab = bench(t, { graceMs: 60_000 });
    const { executor } = lab;
    const { file, pids } = pidFile(t);
    const begun = async (count: number, ...[text, options]: Parameters<typeof command>) => {
      await withLaunchers(executor, 1);
      const execution = command(`${LAUNCHED} ${text} echo $$ >> ${file}; wait`, options);
      const outcome = lab.run(execution);
      assert.ok(await until(() => pids().length === count));
      return { fence: execution.fence, outcome };
    };
    const tidy = await begun(1, 'sleep 1000 & trap "echo tidied; kill -9 $!; exit" TERM;');
    executor.cancel(tidy.fence, 'grace', 'MODULE_CANCELLED');
    const { error, tail } = await tidy.outcome;
    assert.equal(error?.code, 'MODULE_CANCELLED');
    assert.match(tail, /^tidied$/m);

    const stubborn = `trap "" TERM; setsid sleep 1000 & echo $! >> ${file};`;
    const fenced = await begun(3, stubborn, { spec: { effectful: true } });
    executor.setFenceDeadline(performance.now());
    assert.equal((await fenced.outcome).error?.code, 'MODULE_FENCED');
    assert.deepEqual(pids().filter(lives), []);
  },
);

test('stops a command whose process has not started yet [full]', { skip }, async (t) => {
  const { run, executor } = bench(t);
  const trace = join(temporaryFolder(t), 'began');
  const waiting = await withLaunchers(executor, 1);
  for (const pid of waiting) process.kill(pid, 'SIGSTOP');
  const late = command(`touch ${trace}`);
  const outcome = run(late);
  executor.cancel(late.fence, 'now', 'MODULE_CANCELLED');
  assert.equal((await outcome).error?.code, 'MODULE_CANCELLED');
  assert.equal(waiting.filter(lives).length, waiting.length - 1);
  for (const pid of waiting.filter(lives)) process.kill(pid, 'SIGCONT');
  await withLaunchers(executor, 1);
  assert.equal(existsSync(trace), false, 'no other process has found its request');
});

for (const victim of ['supervisor', 'launcher'])
  test(
    `killing the ${victim} terminates its commands and reports an error [full]`,
    { skip },
    async (t) => {
      const { run, executor } = bench(t);
      const { file, pids } = pidFile(t);
      const waiting = await withLaunchers(executor, 2);
      const all = [...waiting, ...launchersOf(executor.supervisorPid)];
      const running = run(
        command(`${LAUNCHED} (setsid env -i sleep 1000 & echo $! >> ${file})
        printf '%s\\n' $$ $PPID >> ${file}; sleep 1000`),
      );
      assert.ok(await until(() => pids().length === 3));
      process.kill((victim === 'launcher' ? pids()[2] : executor.supervisorPid)!, 'SIGKILL');
      assert.equal((await running).error?.code, 'SUPERVISOR_LOST');
      // The daemon has neither the mark nor the group, so only its launcher links it to the module.
      const [daemon = 0, ...others] = pids();
      t.after(() => void (lives(daemon) && process.kill(daemon, 'SIGKILL')));
      assert.deepEqual([...all, ...others].filter(lives), []);
      if (victim === 'supervisor') assert.equal(lives(daemon), false);
      assert.equal((await run(command('echo again'))).tail, 'again\n');
    },
  );

test('killing an idle launcher process or its child is harmless [full]', { skip }, async (t) => {
  const lab = bench(t);
  const waiting = await withLaunchers(lab.executor, 2);
  const supervisor = lab.executor.supervisorPid;
  const rows = readProcesses().filter(({ pid }) => waiting.includes(pid));
  for (const [at, { pid, ppid }] of rows.entries()) process.kill(at === 0 ? pid : ppid, 'SIGKILL');
  assert.ok(await until(() => !rows.some(({ pid, ppid }) => lives(pid) || lives(ppid))));
  assert.equal((await launched(lab, LAUNCHED)).error, null);
  assert.equal(lab.executor.supervisorPid, supervisor);
});

test(
  "a service manager's stop signals terminate commands but not their launcher processes [full]",
  { skip },
  async (t) => {
    const { run, executor } = bench(t);
    const { file, pids } = pidFile(t);
    const waiting = await withLaunchers(executor, 3);
    const plain = run(command(`${LAUNCHED} echo $$ >> ${file}; exec sleep 1000`));
    const deaf = run(
      command(
        `${LAUNCHED} trap '' TERM; echo $$ >> ${file}; until test -e ${file}.go; do sleep 0.05; done`,
      ),
    );
    assert.ok(await until(() => pids().length === 2));
    const supervisor = executor.supervisorPid!;
    for (const pid of [...launchersOf(supervisor), ...waiting, supervisor])
      process.kill(pid, 'SIGTERM');
    assert.equal((await plain).error?.code, 'NODE_STOPPING');
    await new Promise((resolve) => setTimeout(resolve, 2 * SIGNAL_SPREAD_MS));
    assert.equal((await run(command('true'))).error, null);
    writeFileSync(`${file}.go`, '');
    const { error, exitCode } = await deaf;
    assert.deepEqual([error?.code, exitCode], ['NODE_STOPPING', 0]);
  },
);

test('a stop signal to a launcher reaches no later command [full]', { skip }, async (t) => {
  const lab = bench(t, { maxLaunchers: 1 });
  const script = `${LAUNCHED} for name in HUP INT TERM USR1 USR2; do kill -$name $PPID; done; echo $PPID`;
  const [first, second] = [await launched(lab, script), await launched(lab, script)];
  assert.deepEqual([first.error, second.error], [null, null]);
  assert.equal(second.tail, first.tail);
});

test(
  'reused directories and pipes contain no data from the previous command [full]',
  { skip },
  async (t) => {
    const lab = bench(t);
    const look = `cd ..; find . -printf '%p %m %y\\n' | sort; cat output summary.md progress params.json`;
    const { tail } = await lab.run(command(look));
    for (const litter of [
      'true',
      'echo a=b > $SKEIN_OUTPUT; echo x > $SKEIN_SUMMARY; echo printed',
      ': > left',
      ': > ../left',
      ': > $SKEIN_INPUT_DIR/left',
      'chmod 777 ..',
    ]) {
      assert.equal((await launched(lab, litter, { params: { a: 1 } })).error, null);
      assert.equal((await lab.run(command(look))).tail, tail, litter);
    }
    const [folder = ''] = readdirSync(lab.workDir);
    const isTidy = (): boolean =>
      !readdirSync(join(lab.workDir, folder)).some((name) => name.startsWith('x'));
    assert.ok(await until(isTidy));
  },
);

test('commands do not wait when all launcher processes are busy [full]', { skip }, async (t) => {
  const { run, executor } = bench(t, { maxLaunchers: 2 });
  const { file, pids } = pidFile(t);
  await withLaunchers(executor, 2);
  for (let count = 1; count <= 4; count++) {
    void run(command(`echo $PPID >> ${file}; sleep 1000`));
    assert.ok(await until(() => pids().length === count));
  }
  assert.deepEqual(pids().slice(2), [executor.supervisorPid, executor.supervisorPid]);
  assert.equal(launchersOf(executor.supervisorPid).length, 2);
});

test(
  'the command launcher is disabled after one attempt with a broken Perl installation [full]',
  { skip },
  async (t) => {
    const { file, pids } = pidFile(t);
    const perl = join(temporaryFolder(t), 'perl');
    writeFileSync(perl, `#!/bin/sh\necho $$ >> ${file}\nexit 1\n`, { mode: 0o700 });
    const signals = { receivedSince: () => false };
    const launchers = new Launchers({
      perl,
      countMax: 9,
      mark: 'm',
      signals,
      onLost: () => assert.fail(),
    });
    const request = {
      argv: ['/bin/true'],
      env: {},
      cwd: '/',
      output: '/dev/null',
      oomScore: 0,
      user: undefined,
    };
    await launchers.prepare();
    assert.equal(launchers.prepare(), undefined);
    assert.equal(
      launchers.launch(request, () => assert.fail()),
      undefined,
    );
    assert.equal(pids().length, 1);
  },
);

test(
  'the command launcher avoids raw system calls if Perl was built for another architecture',
  { skip },
  () => {
    const printedBy = (program: string): string | undefined =>
      spawnSync(findPerl('') ?? 'perl', {
        input: program.replace(/^close \$self;$/m, 'print "went on"; exit;'),
        encoding: 'utf8',
      }).stdout;
    const program = launcherProgram() ?? '';
    assert.equal(printedBy(program), 'went on');
    assert.equal(printedBy(program.replace(/(x18 v', \$header\) == )\d+/, '$13')), '');
  },
);

test('starts no launcher if named pipes are unavailable [full]', { skip }, async (t) => {
  const folder = temporaryFolder(t);
  writeFileSync(join(folder, 'mkfifo'), '#!/bin/sh\nexit 1\n', { mode: 0o700 });
  const path = process.env['PATH'];
  t.after(() => void (process.env['PATH'] = path));
  process.env['PATH'] = `${folder}:${path}`;
  const { run, executor } = bench(t);
  const script = 'test -S /dev/stdout';
  for (const execution of [command(script), steps([script])]) {
    assert.equal((await run(execution)).error, null);
    assert.deepEqual(launchersOf(executor.supervisorPid), []);
  }
});
