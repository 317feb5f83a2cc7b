/** Goal: a `#!` line selects the interpreter of a command, as it does in a script file. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { readdirSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import test, { type TestContext } from 'node:test';
import { findTool } from '../../../src/executor/capabilities/tools.ts';
import { spillLongValues } from '../../../src/executor/drivers/command/long-values.ts';
import { findShell, shellArguments } from '../../../src/executor/drivers/command/shell.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { interpreterOf } from '../../../src/pipeline/fields/module/action/shebang.ts';
import { obeyingShellLine } from '../../../src/pipeline/fields/module/action/shell-line.ts';
import { folderWith, load } from '../helpers.ts';

test('parses the interpreter of a shebang line', () => {
  const names = [
    'echo 1',
    '#!/bin/bash -x\necho',
    '#!/usr/bin/env bash\n',
    '#!/usr/bin/python3 -u\n',
    '#!/usr/bin/env -S LANG=C deno run\n',
    '#! /usr/bin/env node\n',
    '# a comment\n',
    '\n\n#!/usr/bin/python3\n',
    '\ufeff#!/usr/bin/python3\n',
    'echo 1\n#!/usr/bin/python3\n',
  ].map(interpreterOf);
  assert.deepEqual(names, [
    undefined,
    undefined,
    undefined,
    'python3',
    'deno',
    'node',
    undefined,
    'python3',
    'python3',
    undefined,
  ]);
});

test('a shebang interpreter receives the command with quotes and shell metacharacters intact', async (t) => {
  const folder = await folderWith(t, { 'work/in.txt': 'here' });
  const run = `\ufeff
#!/usr/bin/env node
const fs = require('node:fs');
console.log(\`\${process.env.WHO} $HOME 'x' "SKEIN_SCRIPT" \${fs.readFileSync('in.txt', 'utf8')}\`);
process.exitCode = 3;
`;
  const { modules } = await compileRun(await load(JSON.stringify({ modules: { a: { run } } })));
  const [module] = modules;
  const action = module?.action;
  assert.ok(action?.type === 'run');
  const PATH = `${path.dirname(process.execPath)}:${process.env['PATH']}`;
  assert.throws(
    () =>
      execFileSync('sh', ['-ec', action.command], {
        cwd: path.join(folder, 'work'),
        env: { PATH, WHO: 'Ada', SKEIN_OUTPUT: path.join(folder, 'output') },
        encoding: 'utf8',
      }),
    { status: 3, stdout: `Ada $HOME 'x' "SKEIN_SCRIPT" here\n` },
  );
  assert.deepEqual(readdirSync(path.join(folder, 'work')), ['in.txt']);
});

const PATH = process.env['PATH'] ?? '';
const pathOf = (program: string): string => findTool(program, PATH) ?? '';
const needs = (program: string) => ({
  skip: pathOf(program) === '' && `${program} is not installed`,
});

async function compiled(module: object): Promise<string> {
  const { modules } = await compileRun(await load(JSON.stringify({ modules: { a: module } })));
  const { action } = modules[0]!;
  assert.ok(action.type === 'run' || action.type === 'steps');
  return action.type === 'run' ? action.command : action.steps[0]!.command;
}

/** Runs a compiled command as a node does. Returns its output, and whether it succeeded. */
async function execute(t: TestContext, command: string, value = '', shell = findShell(PATH)!) {
  const folder = await folderWith(t, {});
  const given = {
    PATH,
    HOME: folder,
    SKEIN_OUTPUT: path.join(folder, 'output'),
    SKEIN_EXPR_1: value,
  };
  const short = spillLongValues(command, given, ['SKEIN_EXPR_1'], folder, shell.name);
  const args = shellArguments(shell, short.command, folder, short.read);
  const { status, stdout } = spawnSync(shell.path, args, { env: short.env, encoding: 'utf8' });
  return [stdout.trim(), status === 0];
}

const firstElement = '#!/usr/bin/env zsh\nlist=(one two)\necho "${list[1]}"';

test('runs a command, step or service in zsh when requested', needs('zsh'), async (t) => {
  const run = `${firstElement}\nfalse | cat\necho too far`;
  for (const command of [
    await compiled({ run }),
    await compiled({ steps: [{ run }] }),
    obeyingShellLine(run),
  ])
    assert.deepEqual(await execute(t, command), ['one', false]);
});

test(
  'zsh receives the shebang options, and expression values of any length',
  needs('zsh'),
  async (t) => {
    const run =
      '#!/usr/bin/env -S A="b c" zsh -f - # note\nv="${{ run.id }}"; echo $A ${#v} $options[rcs]';
    for (const length of [3, 200_000])
      assert.deepEqual(await execute(t, await compiled({ run }), 'x'.repeat(length)), [
        `b c ${length} off`,
        true,
      ]);
  },
);

test(
  'runs a command in dash when requested, and stops at the first error',
  needs('dash'),
  async (t) => {
    const run = '#!/usr/bin/env dash\necho "${BASH_VERSION:-not bash}"\nfalse\necho too far';
    assert.deepEqual(await execute(t, await compiled({ run })), ['not bash', false]);
  },
);

test('a command fails if its shell is not installed', async (t) => {
  assert.deepEqual(await execute(t, await compiled({ run: '#!/nowhere/zsh\necho ran' })), [
    '',
    false,
  ]);
});

test('a shebang for sh or bash adds its options to the default shell', needs('bash'), async (t) => {
  for (const [line, script, expected] of [
    ['/bin/sh -u', '[[ -n bash ]] && echo bash; echo "$UNSET"', ['bash', false]],
    ['/usr/bin/env -S bash -efo pipefail', 'echo /*', ['/*', true]],
    ['/nowhere/bash -O nullglob', 'echo a /none*; false | cat; echo too far', ['a', false]],
  ] as const)
    assert.deepEqual(await execute(t, await compiled({ run: `#!${line}\n${script}` })), expected);
});

test('a redundant shebang does not change the command or its cache key', async () => {
  for (const line of ['/bin/sh', '/usr/bin/env bash', '/bin/bash -e', '/bin/bash -eo pipefail'])
    assert.equal(await compiled({ run: `#!${line}\necho` }), `#!${line}\necho`);
});

test('an explicit `shell` overrides the shebang, with a warning', async () => {
  const command = { run: firstElement, shell: 'bash' };
  for (const a of [command, { steps: [command] }]) {
    assert.equal(await compiled(a), firstElement);
    const { origin } = await load(JSON.stringify({ modules: { a } }));
    assert.match(origin.doubts.join(), /names `zsh`, but `shell` takes precedence/);
  }
});

for (const program of ['busybox', 'dash'])
  test(
    `without bash, a failure in a pipe fails the command if ${program} has pipefail`,
    needs(program),
    async (t) => {
      const sh = path.join(await folderWith(t, {}), 'sh');
      symlinkSync(pathOf(program), sh);
      const shell = findShell(path.dirname(sh), { canRun: (file) => file === sh })!;
      const hasPipefail = execFileSync(sh, ['-c', 'set -o'], { encoding: 'utf8' }).includes(
        'pipefail',
      );
      assert.deepEqual(await execute(t, 'echo ran; false | cat', '', shell), ['ran', !hasPipefail]);
    },
  );
