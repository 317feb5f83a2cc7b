/**
 * Tests the packed package, installed and started outside the repository. npm takes the binary
 * that bundles TypeScript from its cache, or from the registry.
 */
import assert from 'node:assert/strict';
import { execFile, execFileSync } from 'node:child_process';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test, { after } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { npmEnvironment, plainEnvironment } from '../../support/environment.ts';
import { oldNode } from '../../support/old-node.ts';
import { TestNode } from '../support/test-node.ts';
import { skip } from '../support/processes.ts';
import { until } from '../support/until.ts';

const MAX_BYTES = 40 * 1024 * 1024;
const NPM_MS_MAX = 300_000;
const repository = fileURLToPath(new URL('../../../', import.meta.url));
const home = mkdtempSync(path.join(tmpdir(), 'skein-install-'));
after(() => rmSync(home, { recursive: true, force: true }));
const prefix = path.join(home, 'prefix');
const skein = path.join(prefix, 'bin/skein');
const env = {
  ...plainEnvironment(),
  HOME: home,
  SKEIN_DATA_DIR: path.join(home, 'data'),
  PATH: `${path.dirname(process.execPath)}:/usr/bin:/bin`,
};
const run = promisify(execFile);

function bytesIn(folder: string): number {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .reduce((sum, { parentPath, name }) => sum + statSync(path.join(parentPath, name)).size, 0);
}

/** As `npm` on PATH, with its cache, for whoever runs the tests. */
async function npm(...args: readonly string[]): Promise<string> {
  const { stdout, stderr } = await run('npm', [...args, '--no-audit', '--no-fund'], {
    cwd: repository,
    env: npmEnvironment(),
    timeout: NPM_MS_MAX,
    killSignal: 'SIGKILL',
  });
  return stdout + stderr;
}

test('the package installs and works outside the repository', { skip }, async (t) => {
  const [{ filename }] = JSON.parse(
    execFileSync('npm', ['pack', '--json', '--ignore-scripts', '--pack-destination', home], {
      cwd: repository,
      env: npmEnvironment(),
      timeout: NPM_MS_MAX,
      killSignal: 'SIGKILL',
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'ignore'],
    }),
  ) as [{ filename: string }];

  await t.test('the package is small and installs without npm warnings', async () => {
    const said = await npm(
      'install',
      '--global',
      '--prefer-offline',
      '--prefix',
      prefix,
      path.join(home, filename),
    );
    assert.doesNotMatch(said, /warn/i);
    const bytes = bytesIn(prefix);
    assert.ok(bytes < MAX_BYTES, `${bytes} bytes`);
  });

  await t.test('an installed node runs a TypeScript function outside the repository', async () => {
    const folder = path.join(home, 'work');
    mkdirSync(folder);
    writeFileSync(
      path.join(folder, 'pipeline.yaml'),
      'params: { n: { type: integer, default: 21 } }\nmodules:\n  double: { uses: ./double.ts#double }\n  say: { needs: [double], env: { N: "${{ needs.double.outputs.n }}" }, run: echo "it is $N" }\n',
    );
    writeFileSync(
      path.join(folder, 'double.ts'),
      "import type { ModuleContext } from 'skein';\nexport const double = ({ params }: ModuleContext) => ({ n: Number(params['n']) * 2 });\n",
    );
    const node = new TestNode({
      name: 'installed',
      dataDir: env.SKEIN_DATA_DIR,
      mark: home,
      args: ['--no-mdns', '--http-port', '0', '--p2p-port', '0', '--p2p-host', '127.0.0.1'],
      env,
      program: readlinkOf(skein),
    });
    try {
      await until('a leader', () => node.event('leader-elected'));
      const { stdout } = await run(skein, ['run', '--logs', 'pipeline.yaml'], { cwd: folder, env });
      assert.match(stdout, /it is 42/);
    } finally {
      node.kill('SIGTERM');
      await node.exited;
    }
  });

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
        readFileSync(path.join(repository, 'docs/pipelines/embedding.md'), 'utf8'),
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

  const old = oldNode();
  await t.test(
    'the CLI and the library give a one-line error on an outdated Node.js version',
    { skip: old === undefined && 'no Node.js older than 22 on this machine' },
    async () => {
      const library = path.join(prefix, 'lib/node_modules/skein/dist/index.js');
      const sentence = /skein needs Node\.js 22 or later, but this is /;
      await assert.rejects(
        run(old!, [readlinkOf(skein), 'status'], { env }),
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
    },
  );
});

function readlinkOf(link: string): string {
  return execFileSync('readlink', ['-f', link], { encoding: 'utf8' }).trim();
}
