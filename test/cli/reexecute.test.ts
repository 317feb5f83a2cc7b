/**
 * Tests the entry point on an old Node.js: it restarts with the bundled version and forwards
 * signals and the exit code, or reports the required version.
 */
import assert from 'node:assert/strict';
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { transformSync } from 'esbuild';
import { majorMin, oldNode } from '../support/old-node.ts';

const root = new URL('../../', import.meta.url).pathname;
const old = oldNode();
const skip =
  old === undefined
    ? `no Node.js older than ${majorMin} on this machine`
    : existsSync(join(root, 'node_modules', 'node', 'bin'))
      ? false
      : 'the npm package node is not installed';

/** Creates a package with the built entry point and a main program that the test supplies. */
function packageWith(
  t: TestContext,
  mainProgram: string,
  nodeModules: 'beside' | 'above' | 'none' = 'beside',
): string {
  const folder = mkdtempSync(join(tmpdir(), 'skein-old-node-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const home = nodeModules === 'above' ? join(folder, 'node_modules', 'skein') : folder;
  mkdirSync(join(home, 'dist', 'cli'), { recursive: true });
  writeFileSync(join(home, 'package.json'), '{"type":"module"}');
  for (const file of [
    'node',
    'node-version',
    'cli/reexecute',
    'cli/command-bundle',
    'cli/cached-script',
    'cli/default-command',
  ]) {
    const { code } = transformSync(readFileSync(join(root, 'src', `${file}.ts`), 'utf8'), {
      loader: 'ts',
      format: 'esm',
      target: 'es2024',
    });
    writeFileSync(
      join(home, 'dist', `${file}.js`),
      code.replaceAll(/(['"])(\.[^'"]*)\.ts\1/g, '$1$2.js$1'),
    );
  }
  writeFileSync(join(home, 'dist', 'cli', 'process.js'), mainProgram);
  writeFileSync(
    join(home, 'dist', 'cli', 'compile-cache.js'),
    'export function useCompileCache() {}',
  );
  if (nodeModules !== 'none') {
    mkdirSync(join(folder, 'node_modules'), { recursive: true });
    symlinkSync(join(root, 'node_modules', 'node'), join(folder, 'node_modules', 'node'));
  }
  return join(home, 'dist', 'node.js');
}

function start(
  script: string,
  argv: readonly string[] = [],
  env: Record<string, string> = {},
): {
  child: ChildProcess;
  ended: Promise<[number | null, NodeJS.Signals | null]>;
  output: () => string;
  saw: (pattern: RegExp) => Promise<void>;
} {
  const child = spawn(old ?? '', [script, ...argv], {
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...process.env, XDG_DATA_HOME: join(dirname(script), 'data'), ...env },
  });
  let text = '';
  const watchers = new Set<() => void>();
  for (const stream of [child.stdout, child.stderr]) {
    stream?.setEncoding('utf8').on('data', (chunk: string) => {
      text += chunk;
      for (const watcher of watchers) watcher();
    });
  }
  const saw = (pattern: RegExp): Promise<void> =>
    new Promise((resolve) => {
      const look = (): void => {
        if (pattern.test(text)) resolve();
      };
      watchers.add(look);
      look();
    });
  const ended = once(child, 'close') as Promise<[number | null, NodeJS.Signals | null]>;
  return { child, ended, output: () => text, saw };
}

const report = `export async function runProcess(argv) {
  console.log(JSON.stringify({ major: Number(process.versions.node.split('.')[0]), argv, wrapped: process.env.SKEIN_REEXECUTED }));
  process.exit(7);
}`;

test(
  'the CLI restarts itself with the bundled Node.js, preserving its arguments and exit code',
  { skip },
  async (t) => {
    for (const nodeModules of ['beside', 'above'] as const) {
      const { ended, output } = start(packageWith(t, report, nodeModules), ['run', 'a b', '--x']);
      assert.deepEqual(await ended, [7, null], output());
      const told = JSON.parse(output()) as { major: number; argv: string[]; wrapped: string };
      assert.ok(told.major >= majorMin);
      assert.deepEqual(told.argv, ['run', 'a b', '--x']);
      assert.equal(told.wrapped, '1');
    }
  },
);

test('prints the required version if no newer Node.js is available', { skip }, async (t) => {
  const cases = [
    start(packageWith(t, report, 'none')),
    start(packageWith(t, report), [], { SKEIN_REEXECUTED: '1' }),
  ];
  for (const { ended, output } of cases) {
    assert.deepEqual(await ended, [2, null]);
    assert.match(
      output(),
      /^skein needs Node\.js 22\.21, 24\.5 or later, but this is \d+\.\d+\.\d+: [^\n]+\n$/,
    );
  }
});

test(
  'the CLI finds a Node.js binary that was installed with the suggested command',
  { skip },
  async (t) => {
    const script = packageWith(t, report, 'none');
    const env = { XDG_DATA_HOME: join(dirname(script), "user's data") };
    const advised = start(script, [], env);
    await advised.ended;
    const [, quoted] =
      /npm install --prefix (.+) node@npm:node-\S+@24\n/.exec(advised.output()) ?? [];
    const prefix = execFileSync('sh', ['-c', `printf %s ${quoted}`], { encoding: 'utf8' });
    assert.equal(prefix, join(env.XDG_DATA_HOME, 'skein-node'));
    mkdirSync(join(prefix, 'node_modules'), { recursive: true });
    symlinkSync(join(root, 'node_modules', 'node'), join(prefix, 'node_modules', 'node'));
    assert.deepEqual(await start(script, [], env).ended, [7, null]);
  },
);

test(
  'the wrapper forwards signals, and exits with the signal that killed its child',
  { skip },
  async (t) => {
    for (const signal of ['SIGTERM', 'SIGUSR1'] as const) {
      const polite = packageWith(
        t,
        `export async function runProcess() { process.on('${signal}', () => { console.log('asked'); process.exit(9); }); setInterval(() => {}, 1000); console.log('up'); }`,
      );
      const first = start(polite);
      await first.saw(/up/);
      first.child.kill(signal);
      assert.deepEqual(await first.ended, [9, null]);
      assert.match(first.output(), /asked/);
    }
    const plain = start(
      packageWith(
        t,
        `export async function runProcess() { setInterval(() => {}, 1000); console.log('up'); }`,
      ),
    );
    await plain.saw(/up/);
    plain.child.kill('SIGTERM');
    assert.deepEqual(await plain.ended, [null, 'SIGTERM']);
  },
);

test('killing the wrapper also stops the child process', { skip, timeout: 20_000 }, async (t) => {
  const url = new URL('../../src/cli/process.ts', import.meta.url).pathname;
  // This puts the real check from the source in front of a program that would never exit.
  const source = transformSync(readFileSync(url, 'utf8'), { loader: 'ts', format: 'esm' }).code;
  const rule = source.slice(
    source.indexOf('function followWrapper'),
    source.lastIndexOf('export {'),
  );
  const script = packageWith(
    t,
    `const WRAPPED_VARIABLE = 'SKEIN_REEXECUTED';\nexport async function runProcess() { const w = followWrapper(); setInterval(() => {}, 1000); console.log('up', w, process.env.SKEIN_REEXECUTED); }\n${rule}`,
  );
  const { child, ended, saw } = start(script);
  await saw(/up true undefined/);
  child.kill('SIGKILL');
  // The child process inherits stdout, so `close` fires only after the child has exited too.
  await ended;
});
