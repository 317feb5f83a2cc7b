/** Goal: a `#!` line selects the interpreter of a command, as it does in a script file. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { compileRun } from '../../src/pipeline/compile/compile.ts';
import { interpreterOf } from '../../src/pipeline/fields/module/action/shebang.ts';
import { folderWith, load } from './helpers.ts';

test('the program that is named', () => {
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

test('it reads the command, quotes and signs of the shell included', async (t) => {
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
      execFileSync('bash', ['-eo', 'pipefail', '-c', action.command], {
        cwd: path.join(folder, 'work'),
        env: { PATH, WHO: 'Ada', SKEIN_OUTPUT: path.join(folder, 'output') },
        encoding: 'utf8',
      }),
    { status: 3, stdout: `Ada $HOME 'x' "SKEIN_SCRIPT" here\n` },
  );
  assert.deepEqual(readdirSync(path.join(folder, 'work')), ['in.txt']);
});
