/**
 * Goal: `shell`, `working-directory`, `defaults` and `env-file` select a command's interpreter,
 * directory and variables.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import path from 'node:path';
import test, { type TestContext } from 'node:test';
import { findShell } from '../../../src/executor/drivers/command/shell.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { evaluateEnv } from '../../../src/pipeline/expressions/expressions.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { lacks } from '../../support/portable.ts';
import { failure, folderWith } from '../helpers.ts';

const shell = findShell(process.env['PATH'] ?? '')!;

/** Returns the output of each module, by name. */
async function printed(
  context: TestContext,
  text: string,
  files: Readonly<Record<string, string>> = {},
): Promise<Record<string, string>> {
  const folder = await folderWith(context, { 'main.yaml': text, 'work/web/in.txt': '', ...files });
  const { env, modules } = await compileRun(await loadPipeline(path.join(folder, 'main.yaml')));
  const said = modules.map(({ name, action, env: own }) => {
    assert.ok(action.type === 'run');
    const variables = evaluateEnv({ ...env, ...own }, { params: {}, needs: {} });
    const output = execFileSync(shell.path, [...shell.arguments, '-c', action.command], {
      cwd: path.join(folder, 'work'),
      env: {
        PATH: `${path.dirname(process.execPath)}:${process.env['PATH']}`,
        SKEIN_OUTPUT: path.join(folder, 'output'),
        ...variables,
      },
      encoding: 'utf8',
    });
    return [name, output.trim()];
  });
  return Object.fromEntries(said) as Record<string, string>;
}

test("sets a command's shell and working directory", { skip: lacks('bash') }, async (t) => {
  const said = await printed(
    t,
    `
defaults: { run: { shell: "node {0}", working-directory: web } }
env: { DIR: web }
modules:
  script: { run: "console.log('\`$HOME', process.cwd().split('/').at(-1))" }
  usual: { shell: bash, working-directory: ., run: 'ls; echo "\${{ env.DIR }}" | cat' }
  folder: { shell: sh, working-directory: "./\${{ env.DIR }}", run: 'ls; echo "\${{ env.DIR }}"' }
`,
  );
  assert.deepEqual(said, {
    script: '`$HOME web',
    usual: 'web\nweb',
    folder: 'in.txt\nweb',
  });
});

test('values from an env file are taken literally, and `env` overrides them', async (t) => {
  const said = await printed(
    t,
    `
env-file: [first.env, second.env]
env: { C: own }
modules:
  a: { run: 'echo "$A|$B|$C"' }
  b: { env-file: second.env, env: { B: "\${{ env.A }}" }, run: 'echo "$B"' }
`,
    {
      'first.env': 'A=1\nB=first\nC=first\n',
      'second.env': '# a comment\nexport A="x ${{ params.y }} $HOME"\n',
    },
  );
  assert.deepEqual(said, { a: 'x ${{ params.y }} $HOME|first|own', b: 'x ${{ params.y }} $HOME' });
});

test('a pipeline received over the network cannot refer to files', async () => {
  const text = 'env-file: .env\nmodules: { a: { run: x } }';
  const { message } = await failure(loadPipeline({ text, directory: null }), 'PIPELINE_INVALID');
  assert.match(message, /`env-file` refers to a file, but the pipeline was submitted as text/);
});

test('selecting modules also selects their dependencies', async (t) => {
  const folder = await folderWith(t, {
    'a.yaml': `
modules:
  fetch: { run: x, outputs: { o: o } }
  lint: { run: x }
  build: { needs: fetch, run: x, inputs: { O: "\${{ needs.fetch.outputs.o }}" } }
  test: { needs: [build, lint], run: x }
`,
  });
  const pipeline = await loadPipeline(path.join(folder, 'a.yaml'));
  const { modules } = await compileRun(pipeline, {}, { only: ['build'] });
  assert.deepEqual(
    modules.map(({ name, needs }) => [name, needs]),
    [
      ['fetch', []],
      ['build', [0]],
    ],
  );
  const { message } = await failure(
    compileRun(pipeline, {}, { only: ['biuld'] }),
    'OPTION_INVALID',
  );
  assert.match(message, /no module `biuld`/);
});
