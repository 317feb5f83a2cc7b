/** Unknown commands exit with 2 and suggest the nearest command, with or without `--help`. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { fullName } from '../../../src/cli/help/help-page.ts';
import { commandTree, TestBed } from '../harness.ts';

test('every command group rejects an unknown subcommand, even when help is requested', async (t) => {
  const bed = new TestBed(t);
  const groups = commandTree().filter(
    (command) => command.commands.length > 0 && command.registeredArguments.length === 0,
  );
  for (const words of groups.map((group) => fullName(group).split(' ').slice(1)))
    for (const argv of [
      [...words, 'nonsense'],
      [...words, 'nonsense', '--help'],
      [...words, '-h', 'nonsense'],
      ['help', ...words, 'nonsense'],
    ]) {
      const { code, stdout, stderr } = await bed.run(argv);
      assert.deepEqual([code, stdout], [2, ''], argv.join(' '));
      assert.match(stderr, /unknown command (?:or topic )?'nonsense'/);
    }
});

test('the CLI suggests the closest match for an unknown command', async (t) => {
  const bed = new TestBed(t);
  writeFileSync(join(bed.home, 'build.yaml'), '');
  for (const [commandLine, meant] of [
    ['stauts --help', 'status'],
    ['run list', '`skein runs list`'],
    ['run view latest --help', '`skein runs view`'],
    ['validate', '`skein pipeline validate`'],
    ['build.yaml', '`skein run build.yaml`'],
    ['pipe', 'pipeline'],
    ['config show', 'view'],
    ['queue list', 'stats'],
    ['list', '`skein runs list` or `skein module list`'],
  ] as const) {
    const { code, stderr } = await bed.run(commandLine.split(' '));
    assert.equal(code, 2, commandLine);
    assert.ok(stderr.includes(`(did you mean ${meant}?)`), stderr);
  }
});

test('a usage error points to the help of its own command', async (t) => {
  const bed = new TestBed(t);
  for (const [commandLine, command] of [
    ['runs list --nonsense', 'skein runs list'],
    ['--p2p-port abc', 'skein up'],
    ['run a.yaml --reuse build', 'skein run'],
  ] as const) {
    const { stderr } = await bed.run(commandLine.split(' '));
    assert.match(stderr, new RegExp(`^hint: .*${command} --help`, 'm'));
  }
});

test('`skein restart` says how to restart, and does not suggest `restore`', async (t) => {
  const { stderr } = await new TestBed(t).run(['restart']);
  assert.match(stderr, /unknown command 'restart'\nhint: Run `skein stop`/);
});

test('does not mistake aliases, help or file names for unknown commands', async (t) => {
  const bed = new TestBed(t);
  writeFileSync(join(bed.home, 'list'), '');
  for (const commandLine of ['runs ls --help', 'help runs', 'runs help list', 'run list --help'])
    assert.equal((await bed.run(commandLine.split(' '))).code, 0, commandLine);
});
