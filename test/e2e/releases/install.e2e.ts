/**
 * Installs Skein from the tarball and from a Git URL, and starts it outside the repository. npm
 * takes packages from its cache, or from the registry.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import {
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test, { after } from 'node:test';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { gunzipSync } from 'node:zlib';
import { plainEnvironment } from '../../support/environment.ts';
import { oldNode } from '../../support/old-node.ts';
import { TestNode } from '../support/test-node.ts';
import { skip } from '../support/processes.ts';
import { until } from '../support/until.ts';
import { checkGuidePrograms, SETUPS, skipWithoutTools } from '../tasks/guide-programs.ts';
import { copyOfCheckout, npm, packTarball } from './tarball.ts';

const MAX_BYTES = 44 * 1024 * 1024;
const repository = fileURLToPath(new URL('../../../', import.meta.url));
const home = mkdtempSync(path.join(tmpdir(), 'skein-install-'));
after(() => rmSync(home, { recursive: true, force: true }));
const prefix = path.join(home, 'prefix');
const skein = path.join(prefix, 'bin/skein');
const env = {
  ...plainEnvironment(),
  HOME: home,
  SKEIN_DATA_DIR: path.join(home, 'data'),
  DOCKER_HOST: `unix://${path.join(home, 'no-engine.sock')}`,
  PATH: `${path.dirname(process.execPath)}:/usr/bin:/bin`,
};
const run = promisify(execFile);
const old = oldNode();
const needsOld = { skip: old === undefined && 'no Node.js older than 22 on this machine' };

function bytesIn(folder: string): number {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .reduce((sum, { parentPath, name }) => sum + statSync(path.join(parentPath, name)).size, 0);
}

/** Calls `use` while a new node of the installed `command` runs. */
async function withNode(
  command: string,
  use: (
    cli: (...args: readonly string[]) => Promise<string>,
    cwd: string,
    env: NodeJS.ProcessEnv,
  ) => Promise<void> | void,
): Promise<void> {
  const cwd = mkdtempSync(path.join(home, 'work-'));
  const own = { ...env, SKEIN_DATA_DIR: mkdtempSync(path.join(home, 'data-')) };
  const node = new TestNode({
    name: 'installed',
    dataDir: own.SKEIN_DATA_DIR,
    mark: home,
    args: ['--no-mdns', '--http-port', '0', '--p2p-port', '0', '--p2p-host', '127.0.0.1'],
    env: own,
    program: realpathSync(command),
  });
  try {
    await until('a leader', () => node.event('leader-elected'));
    await use(async (...args) => (await run(command, args, { cwd, env: own })).stdout, cwd, own);
  } finally {
    node.kill('SIGTERM');
    await node.exited;
  }
}

function runsReadmePipeline(command: string): Promise<void> {
  return withNode(command, async (cli, cwd) => {
    const readme = readFileSync(path.join(repository, 'README.md'), 'utf8');
    const [, pipeline = ''] = /```yaml\n(name: compress\n[^`]+)```/.exec(readme) ?? [];
    writeFileSync(path.join(cwd, 'compress.yaml'), pipeline);
    await cli('run', 'compress.yaml', '--out', 'results');
    const [file = ''] = globSync('results/**/all.gz', { cwd });
    const numbers = Array.from({ length: 500_000 }, (_, index) => `${index + 1}\n`).join('');
    assert.ok(gunzipSync(readFileSync(path.join(cwd, file))).equals(Buffer.from(numbers)));
  });
}

function runsTypeScriptFunction(command: string): Promise<void> {
  return withNode(command, async (cli, cwd) => {
    writeFileSync(
      path.join(cwd, 'pipeline.yaml'),
      'params: { n: { type: integer, default: 21 } }\nmodules:\n  double: { uses: ./double.ts#double }\n  say: { needs: [double], env: { N: "${{ needs.double.outputs.n }}" }, run: echo "it is $N" }\n',
    );
    writeFileSync(
      path.join(cwd, 'double.ts'),
      "import type { ModuleContext } from 'skein';\nexport const double = ({ params }: ModuleContext) => ({ n: Number(params['n']) * 2 });\n",
    );
    assert.match(await cli('run', '--logs', 'pipeline.yaml'), /it is 42/);
  });
}

async function rejectsOldNode(command: string): Promise<void> {
  const program = realpathSync(command);
  const library = path.join(program, '../index.js');
  const sentence = /skein needs Node\.js 22\.21, 24\.5 or later, but this is /;
  await assert.rejects(
    run(old!, [program, 'status'], { env }),
    (error: Error & { stderr: string }) => {
      assert.match(error.stderr, sentence);
      assert.equal(error.stderr.trim().split('\n').length, 1);
      return true;
    },
  );
  await assert.rejects(
    run(old!, ['--input-type=module', '-e', `import ${JSON.stringify(library)}`], { env }),
    (error: Error & { stderr: string }) => sentence.test(error.stderr),
  );
}

test('the tarball installs and works outside the repository', { skip }, async (t) => {
  const tarball = await packTarball(home);

  await t.test('the tarball is small and installs without npm warnings', async () => {
    assert.doesNotMatch(await npm(home, 'install', '-g', '--prefix', prefix, tarball), /warn/i);
    const bytes = bytesIn(prefix);
    assert.ok(bytes < MAX_BYTES, `${bytes} bytes`);
  });

  await t.test(
    "it installs without a registry or cache, and runs the README's pipeline",
    async () => {
      const offline = path.join(home, 'offline');
      const flags = ['--offline', '--cache', path.join(home, 'empty-cache')];
      await npm(home, 'install', '-g', '--prefix', offline, ...flags, tarball);
      await runsReadmePipeline(path.join(offline, 'bin/skein'));
    },
  );

  await t.test('it runs a TypeScript function', () => runsTypeScriptFunction(skein));

  await t.test('it has the topics of `skein help`', async () => {
    assert.match((await run(skein, ['help', 'sandbox'], { env })).stdout, /^ +profile bwrap /m);
  });

  for (const setup of SETUPS)
    await t.test(`the TypeScript guides work with ${setup}`, { skip: skipWithoutTools }, () =>
      withNode(skein, (_, cwd, own) =>
        checkGuidePrograms(setup, path.join(prefix, 'lib/node_modules/skein'), cwd, own),
      ),
    );

  await t.test("the manual's embedding example type-checks and runs", async () => {
    const project = path.join(home, 'project');
    mkdirSync(path.join(project, 'node_modules/@types'), { recursive: true });
    symlinkSync(
      path.join(prefix, 'lib/node_modules/skein'),
      path.join(project, 'node_modules/skein'),
    );
    symlinkSync(
      path.join(repository, 'node_modules/@types/node'),
      path.join(project, 'node_modules/@types/node'),
    );
    const [, program = ''] =
      /```ts\n(import [^`]+createNode[^`]+(?:`[^`\n]*`[^`]*)*)```/.exec(
        readFileSync(path.join(repository, 'docs/guides/other-languages.md'), 'utf8'),
      ) ?? [];
    assert.match(program, /node\.stop/);
    writeFileSync(path.join(project, 'package.json'), '{"type":"module"}');
    writeFileSync(path.join(project, 'program.ts'), program);
    await run(
      process.execPath,
      [
        path.join(repository, 'node_modules/typescript/bin/tsc'),
        '--noEmit',
        '--strict',
        '--module',
        'nodenext',
        '--target',
        'es2024',
        '--types',
        'node',
        'program.ts',
      ],
      { cwd: project },
    );
    const { stdout } = await run(process.execPath, ['program.ts'], {
      cwd: project,
      env: { ...env, SKEIN_DATA_DIR: path.join(home, 'program-data'), SKEIN_MDNS: 'false' },
    });
    assert.match(stdout, /succeeded/);
  });

  await t.test('it names the Node.js version that it needs', needsOld, () => rejectsOldNode(skein));
});

test('a global installation from a Git URL works', { skip }, async (t) => {
  const global = path.join(home, 'git-prefix');
  const command = path.join(global, 'bin/skein');
  await npm(
    home,
    'install',
    '-g',
    '--prefix',
    global,
    `git+${pathToFileURL(copyOfCheckout(home)).href}`,
  );
  assert.ok(existsSync(command), 'npm installed no command');

  await t.test("it runs the README's pipeline", () => runsReadmePipeline(command));
  await t.test('it runs a TypeScript function', () => runsTypeScriptFunction(command));
  await t.test('it names the Node.js version that it needs', needsOld, () =>
    rejectsOldNode(command),
  );
});

test('a project gets the command and the library from a Git URL', { skip }, async (t) => {
  const cwd = mkdtempSync(path.join(home, 'project-'));
  const command = path.join(cwd, 'node_modules/.bin/skein');
  writeFileSync(path.join(cwd, 'package.json'), '{"type":"module"}');
  await npm(cwd, 'install', `git+${pathToFileURL(copyOfCheckout(home)).href}`);

  await t.test("it runs the README's pipeline", () => runsReadmePipeline(command));
  await t.test('it runs a TypeScript function', () => runsTypeScriptFunction(command));
  await t.test('the library can be imported', async () => {
    const program = "console.log(typeof (await import('skein')).createNode)";
    const { stdout } = await run(process.execPath, ['-e', program], { cwd, env });
    assert.equal(stdout, 'function\n');
  });
});
