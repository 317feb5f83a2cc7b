/**
 * Commands behave as with `bash -c COMMAND`, but other users cannot read them in the process list.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';
import {
  findShell,
  shellArguments,
  type Shell,
} from '../../../../src/executor/drivers/command/shell.ts';

const folder = mkdtempSync(join(tmpdir(), 'skein-shell-'));
test.after(() => rmSync(folder, { recursive: true, force: true }));
const bash = findShell(process.env['PATH'] ?? '')!;
const skip = bash?.name === 'bash' ? false : 'there is no bash';

function outcome(shell: Shell, args: readonly string[]) {
  const { status, signal, stdout, stderr } = spawnSync(shell.path, args, {
    stdio: ['ignore', 'pipe', 'pipe'],
    encoding: 'latin1',
  });
  return { status, signal, stdout, stderr: stderr.replace(/: (?:-c|eval): /g, ': ') };
}

/** Runs a command, asserts that plain `-c` gives the same result, and returns that result. */
function compared(command: string) {
  const args = shellArguments(bash, command, folder);
  const found = outcome(bash, args);
  assert.deepEqual(found, outcome(bash, [...bash.arguments, '-c', command]), command);
  return { ...found, args };
}

test(
  "a command's arguments, options and error messages match those of the shell's -c mode",
  { skip },
  () => {
    for (const command of [
      'echo "$0 $# $- $LINENO"; exit 7',
      'echo a\nfalse\necho b',
      'echo a\nnosuch-program\necho b',
      'echo a\nif\n',
      'echo a\necho "x',
      'echo a\n\ncat <<E\n$0 `pwd` \\n\nE\necho $LINENO',
      'false | true; echo no',
      'return 3',
      'set -u; echo $nope',
      'trap "echo bye $?" EXIT; false',
      '#!/bin/sh\nread x || echo "nothing on stdin"',
      'set -- a b; shift; echo "$# $1"',
      "printf %s '\u0001\u007f\\ \\t é 漢' | od -c",
      'kill -TERM $$',
      'echo a \\\n  b',
      '',
    ])
      compared(command);
  },
);

test('a command that runs a single program reports the signal that killed it', { skip }, () => {
  const program = join(folder, 'die');
  writeFileSync(program, '#!/bin/sh\nkill -KILL $$\n', { mode: 0o700 });
  const { args, signal } = compared(`${program} --now\n`);
  assert.equal(signal, 'SIGKILL');
  assert.equal(args.at(-2), '-c');
  assert.equal(
    shellArguments(bash, 'sleep $SECONDS_TO "${A} b/c" --x=1', folder).at(-1),
    'sleep $SECONDS_TO "${A} b/c" --x=1',
  );
});

/** Bash 3.2 counts the lines of `-c` from 0. */
const firstLine = (): number => Number(outcome(bash, ['-c', 'echo $LINENO']).stdout);

test(
  'setting the open file limit adds no process and preserves line numbers',
  { skip: skip || (process.platform !== 'linux' && 'the limit is restored only on Linux') },
  () => {
    const program = join(folder, 'die');
    assert.equal(
      outcome(bash, shellArguments(bash, program, folder, 'ulimit -S -n 99;')).signal,
      'SIGKILL',
    );
    const args = shellArguments(bash, 'ulimit -n; echo $LINENO', folder, 'ulimit -S -n 99;');
    assert.equal(outcome(bash, args).stdout, '99\n1\n');
  },
);

test(
  "the process list shows only a program's own arguments, not the surrounding script",
  { skip },
  () => {
    for (const command of [
      'PASSWORD=hunter2 sleep 5',
      'sleep 5 # hunter2',
      'sleep 5; : hunter2',
      'echo hunter2',
      'sleep 5 <<< hunter2',
      'sleep 5 > hunter2',
      'sleep 5\nhunter2',
      'sleep $(echo hunter2)',
      `sleep ${'5'.repeat(5000)} hunter2`,
    ])
      assert.doesNotMatch(shellArguments(bash, command, folder).join(' '), /hunter2/, command);
  },
);

test('runs a very long command, and rejects one with a NUL byte', { skip }, () => {
  const long = `${'x=1\n'.repeat(50_000)}echo "$0 $LINENO"`;
  assert.equal(
    outcome(bash, shellArguments(bash, long, folder)).stdout,
    `${bash.path} ${50_000 + firstLine()}\n`,
  );
  assert.throws(() => shellArguments(bash, 'a\0b', folder), /NUL byte/);
});

test(
  'a command that runs in sh stops at the first error',
  { skip: process.platform === 'win32' && 'needs a POSIX shell' },
  () => {
    const sh: Shell = { name: 'sh', path: '/bin/sh', arguments: ['-e'] };
    const args = shellArguments(sh, 'echo "$0 $#"\nfalse\necho no', folder);
    assert.deepEqual(outcome(sh, args), {
      status: 1,
      signal: null,
      stdout: '/bin/sh 0\n',
      stderr: '',
    });
  },
);

test('a shell command with many variables is analysed quickly', { skip }, () => {
  const variables = Array.from(
    { length: 60 },
    (_, i) => `--option-${i} $SOME_VARIABLE_${i} "$Q${i}"`,
  );
  const command = `true ${variables.join(' ')}`;
  const before = process.cpuUsage();
  assert.doesNotMatch(shellArguments(bash, `./tool ${command} | cat`, folder).join(' '), /SOME/);
  assert.equal(shellArguments(bash, `./tool ${command}`, folder).at(-1), `./tool ${command}`);
  const { user } = process.cpuUsage(before);
  assert.ok(user < 1_000_000, `${user} µs of CPU time`);
});
