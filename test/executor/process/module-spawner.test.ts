/** Every way of starting a module's process applies the OOM preference and the module user. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import test from 'node:test';
import {
  asUser,
  findStarter,
  ModuleSpawner,
  moduleUserProblem,
  type ModuleProgram,
} from '../../../src/executor/process/module-spawner.ts';
import { ProcessKiller } from '../../../src/executor/process/process-killer.ts';
import { Launchers } from '../../../src/executor/drivers/command/launchers.ts';
import type { CommandEnd } from '../../../src/executor/drivers/command/launcher.ts';
import { oomScoreOf } from '../../../src/executor/process/cgroups/limits.ts';
import { findPerl } from '../../../src/executor/process/start-program.ts';
import { textOf } from '../../../src/io/process-limits.ts';
import { bench, bundled, command, temporaryFolder } from '../harness.ts';

const PATH = process.env['PATH'] ?? '';
const user = { name: 'job', uid: 54_321, gid: 54_322, groups: [54_322, 54_323], home: '/' };
const hasStarter = typeof findStarter(PATH) !== 'string';
const skip = !(hasStarter && moduleUserProblem(user) === '') && 'needs root, Linux and Perl';
const hasSetpriv = spawnSync('setpriv', ['--version']).status === 0;

const STATUS = 'grep -E "^(Uid|Gid|Groups|Cap(Inh|Prm|Eff|Amb)|NoNewPrivs):" /proc/self/status';
const DROPPED = [
  'Uid: 54321 54321 54321 54321',
  'Gid: 54322 54322 54322 54322',
  'Groups: 54322 54323',
  ...['Inh', 'Prm', 'Eff', 'Amb'].map((set) => `Cap${set}: 0000000000000000`),
  'NoNewPrivs: 1',
].join(' ');

const words = (printed: string): string => printed.trim().split(/\s+/).join(' ');

async function spawned(program: ModuleProgram): Promise<{ code: unknown; printed: string }> {
  const spawner = new ModuleSpawner(new ProcessKiller(), PATH, user);
  const child = spawner.spawn({ ...program, stdio: ['ignore', 'pipe', 'pipe'] });
  const [out, errors, [code]] = await Promise.all([
    text(child.stdout!),
    text(child.stderr!),
    once(child, 'exit'),
  ]);
  return { code, printed: out + errors };
}

test(
  'commands and functions are preferred victims of the OOM killer, and their parents are not',
  { skip: process.platform !== 'linux' && 'needs Linux' },
  async (t) => {
    const own = Number(textOf('/proc/self/oom_score_adj'));
    const expected = `${oomScoreOf(undefined, own)}\n`;
    const source = `import { readFileSync } from 'node:fs';
      export const score = () => ({ score: readFileSync('/proc/self/oom_score_adj', 'utf8') });`;
    const [launching, spawning] = [bench(t), bench(t, { maxLaunchers: 0 })];
    // Without a launcher, the parent has the child's score until its `spawn` has returned.
    const parent = '/proc/$PPID/oom_score_adj';
    const scores = `cat /proc/self/oom_score_adj
      n=0; while [ "$(cat ${parent})" != ${own} ] && [ $n -lt 300 ]; do sleep 0.1; n=$((n + 1)); done
      cat ${parent}`;
    for (const { run } of [launching, spawning])
      assert.equal((await run(command(scores))).tail, `${expected}${own}\n`);
    assert.deepEqual((await spawning.run(bundled(source, 'score'))).values, { score: expected });
    assert.equal(Number(textOf(`/proc/${spawning.executor.supervisorPid}/oom_score_adj`)), own);
  },
);

test('the starter switches user and passes on only the given environment', { skip }, async () => {
  const env = { PATH, PERL5OPT: '-Mnone', TEXT: 'a=b ä \n' };
  const status = await spawned({ argv: ['/bin/sh', '-c', STATUS], env, cwd: '/' });
  assert.equal(words(status.printed), DROPPED);
  const seen = await spawned({ argv: ['/usr/bin/env'], env, cwd: '/' });
  assert.equal(seen.printed, `PATH=${PATH}\nPERL5OPT=-Mnone\nTEXT=a=b ä \n\n`);
  const open = await spawned({ argv: ['/bin/sh', '-c', 'ls /proc/$$/fd; :'], env, cwd: '/' });
  assert.equal(words(open.printed), '0 1 2');
});

test('the starter enters the working directory as the module user', { skip }, async (t) => {
  const cwd = join(temporaryFolder(t), 'open');
  mkdirSync(cwd);
  chmodSync(cwd, 0o777);
  assert.deepEqual(await spawned({ argv: ['/bin/true'], env: {}, cwd }), {
    code: 125,
    printed: `skein: cannot enter ${cwd}: Permission denied\n`,
  });
});

test('a launcher switches user before it opens the files of a program', { skip }, async (t) => {
  const folder = temporaryFolder(t);
  const output = join(folder, 'output');
  const spawner = new ModuleSpawner(new ProcessKiller(), PATH, user);
  const signals = { receivedSince: () => false };
  const launchers = new Launchers({
    perl: findPerl(PATH),
    countMax: 1,
    mark: 'm',
    signals,
    onLost: () => assert.fail(),
  });
  const launched = async (stdin?: string): Promise<string> => {
    spawnSync('/bin/sh', ['-c', `: > ${output}`]);
    await launchers.prepare();
    const ended = Promise.withResolvers<CommandEnd>();
    const request = spawner.confine({
      argv: ['/bin/sh', '-c', STATUS],
      env: { PATH },
      cwd: '/',
      output,
      ...(stdin !== undefined && { relay: { shell: '/bin/sh', stdin, stdout: '', openFiles: 0 } }),
    });
    launchers.launch(request, ended.resolve);
    await ended.promise;
    return words(readFileSync(output, 'utf8'));
  };
  assert.equal(await launched(), DROPPED);
  assert.equal(await launched(''), DROPPED);
  assert.equal(await launched(output), 'skein: cannot open standard input: Permission denied');
  await launchers.prepare();
  // A launcher exits once its child has died of a signal.
  const killed = Promise.withResolvers<CommandEnd>();
  const argv = ['/bin/sh', '-c', 'kill -9 $$'];
  launchers.launch(spawner.confine({ argv, env: {}, cwd: '/', output }), killed.resolve);
  assert.equal((await killed.promise).signal, 'SIGKILL');
});

test(
  'a node that is not root passes on none of its ambient capabilities, and cannot switch without them',
  { skip: skip || (!hasSetpriv && 'needs setpriv') },
  () => {
    const node = ['--reuid=54000', '--regid=54000', '--clear-groups'];
    const run = (...options: string[]) =>
      spawnSync('setpriv', [...node, ...options, ...asUser(user, ['sh', '-c', STATUS])], {
        cwd: '/',
        env: { PATH: '/usr/bin:/bin' },
        encoding: 'utf8',
      });
    const capabilities = '+setuid,+setgid,+kill,+dac_override';
    const able = run(`--inh-caps=${capabilities}`, `--ambient-caps=${capabilities}`);
    assert.equal(words(able.stdout + able.stderr), DROPPED);
    const { status, stdout, stderr } = run();
    assert.deepEqual([status, stdout], [125, '']);
    assert.match(stderr, /^skein: cannot switch to the module user/);
  },
);

test('root is refused as the module user', () => {
  assert.equal(moduleUserProblem({ ...user, uid: 0 }), 'the module user is root');
});
