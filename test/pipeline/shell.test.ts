/**
 * Goal: `shell`, `working-directory`, `defaults` and `env-file` select a command's interpreter,
 * directory and variables.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { symlink } from 'node:fs/promises';
import path from 'node:path';
import test, { type TestContext } from 'node:test';
import { compileRun } from '../../src/pipeline/compile/compile.ts';
import { evaluateEnv } from '../../src/pipeline/expressions/expressions.ts';
import { loadPipeline } from '../../src/pipeline/load.ts';
import { failure, folderWith } from './helpers.ts';
import { withServiceScript } from '../../src/core/lib/service-script.ts';

/** Returns the output of each module, by name. */
async function printed(
  context: TestContext,
  text: string,
  files: Readonly<Record<string, string>> = {},
  shell = { file: 'bash', options: ['-eo', 'pipefail'], path: process.env['PATH'] },
): Promise<Record<string, string>> {
  const folder = await folderWith(context, { 'main.yaml': text, 'work/web/in.txt': '', ...files });
  const { env, modules } = await compileRun(await loadPipeline(path.join(folder, 'main.yaml')));
  const said = modules.map(({ name, action, env: own }) => {
    assert.ok(action.type === 'run');
    const variables = evaluateEnv({ ...env, ...own }, { params: {}, needs: {} });
    const output = execFileSync(
      shell.file,
      [...shell.options, '-c', withServiceScript(action.command)],
      {
        cwd: path.join(folder, 'work'),
        env: {
          PATH: `${path.dirname(process.execPath)}:${shell.path}`,
          SKEIN_OUTPUT: path.join(folder, 'output'),
          SKEIN_PROGRESS: path.join(folder, 'progress'),
          ...variables,
        },
        encoding: 'utf8',
      },
    );
    return [name, output.trim()];
  });
  return Object.fromEntries(said) as Record<string, string>;
}

test('what reads the command, and where it starts', async (t) => {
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

test('variables of files are text, and env has the last word', async (t) => {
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

test('services are there before the command begins, and end with it', async (t) => {
  const serve = 'exec timeout 60 node serve.cjs "$API_PORT" "${{ env.WORD }}"';
  const program = `
const [port, word] = process.argv.slice(2);
const server = require('node:http').createServer((_, answer) => answer.end(word));
server.listen(Number(port), '127.0.0.1');`;
  const said = await printed(
    t,
    JSON.stringify({
      env: { WORD: "it's $HOME" },
      modules: {
        // The command kills the service itself, because no node does so in this test.
        a: {
          services: { api: { run: serve, port: 'API_PORT' }, none: { run: 'true', ready: 'true' } },
          run: 'exec 3<>/dev/tcp/127.0.0.1/$API_PORT; printf "GET / HTTP/1.0\\r\\n\\r\\n" >&3; tail -n 1 <&3; kill %1',
        },
      },
    }),
    { 'work/serve.cjs': program },
  );
  assert.match(said['a'] ?? '', /it's \$HOME$/);
  const broken = { db: { run: 'echo no such database >&2; exit 3', ready: 'false' } };
  await assert.rejects(
    printed(t, JSON.stringify({ modules: { a: { services: broken, run: 'echo never' } } })),
    ({ stdout, stderr }: { stdout: string; stderr: string }) =>
      stdout === '' && /no such database\nservice db ended before it was ready/.test(stderr),
  );
  const slow = { db: { run: 'sleep 3', ready: 'false', timeout: '1s' } };
  await assert.rejects(
    printed(t, JSON.stringify({ modules: { a: { services: slow, run: 'echo never' } } })),
    /service db was not ready within 1 s/,
  );
});

test('the last command of `ready` answers it, whatever those before it said', async (t) => {
  const ready = (text: string): object => ({ run: 'sleep 2', ready: text, timeout: '1s' });
  const services = { piped: ready('yes | grep -q y'), failed: ready('x=$(false); true') };
  const said = await printed(
    t,
    JSON.stringify({ modules: { a: { services, run: 'echo there; kill %1 %2' } } }),
  );
  assert.equal(said['a'], 'there');
});

test('the progress of a module says which service it waits for', async (t) => {
  const services = { db: { run: 'true', ready: 'true', timeout: '9s' } };
  const said = await printed(
    t,
    JSON.stringify({ modules: { a: { services, run: 'cat "$SKEIN_PROGRESS"' } } }),
  );
  assert.equal(said['a'], 'waiting up to 9 s for service db to be ready\nservice db is ready');
});

test('services need no bash', async (t) => {
  const tools = await folderWith(t, {});
  for (const tool of ['date', 'grep', 'od', 'sleep', 'timeout'])
    await symlink(execFileSync('which', [tool], { encoding: 'utf8' }).trim(), `${tools}/${tool}`);
  // If `sh` is bash, this name makes it behave as a plain POSIX shell.
  await symlink('/bin/sh', `${tools}/sh`);
  const serve = `require('node:http').createServer((_, answer) => answer.end('here')).listen(Number(process.argv[2]), '127.0.0.1')`;
  const get = `fetch('http://127.0.0.1:' + process.argv[2]).then((answer) => answer.text()).then(console.log)`;
  const api = { run: 'exec timeout 60 node serve.cjs "$API_PORT"', port: 'API_PORT' };
  const said = await printed(
    t,
    JSON.stringify({
      modules: { a: { services: { api }, run: 'node get.cjs $API_PORT; kill $skein_pid' } },
    }),
    { 'work/serve.cjs': serve, 'work/get.cjs': get },
    { file: '/bin/sh', options: ['-e'], path: tools },
  );
  assert.equal(said['a'], 'here');
});

test('text that came over the network names no files', async () => {
  const text = 'env-file: .env\nmodules: { a: { run: x } }';
  const { message } = await failure(loadPipeline({ text, directory: null }), 'PIPELINE_INVALID');
  assert.match(message, /`env-file` refers to a file, but the pipeline was submitted as text/);
});

test('only some modules, with what they need', async (t) => {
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
