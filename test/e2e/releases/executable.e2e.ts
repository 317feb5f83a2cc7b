/** Builds the single executable, and uses it in a directory whose PATH has only a shell. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import test, { after } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { skip } from '../support/processes.ts';
import { spawnTied, type LogLine } from '../support/test-node.ts';
import { until } from '../support/until.ts';

const PIPELINE = `modules:
  double: { uses: ./double.ts#double, requires: { memory: 512MiB } }
  say: { needs: [double], env: { N: "\${{ needs.double.outputs.n }}" }, run: echo "it is $N" }
`;
const FUNCTION = `import half from 'half'; export function double(): { n: number } {
  console.log(new Error('here').stack);
  return { n: half * 2 };
}
`;

const home = mkdtempSync(join(tmpdir(), 'skein-executable-'));
after(() => rmSync(home, { recursive: true, force: true }));
const executable = join(home, 'skein-x');
const work = join(home, 'work');
const cache = join(home, '.cache');
const env = { HOME: home, PATH: join(home, 'bin') };
const run = promisify(execFile);

function skein(args: readonly string[], extra: Readonly<Record<string, string>> = {}) {
  return run('../skein-x', args, { cwd: work, env: { ...env, ...extra } });
}

test('the single executable works without Node.js', { skip }, async (t) => {
  const script = fileURLToPath(new URL('../../../scripts/package.mjs', import.meta.url));
  await run(process.execPath, [script, executable]);
  for (const directory of [work, env.PATH]) mkdirSync(directory);
  symlinkSync('/bin/sh', join(env.PATH, 'sh'));
  writeFileSync(join(work, 'pipeline.yaml'), PIPELINE);
  writeFileSync(join(work, 'double.ts'), FUNCTION);
  const half = join(work, 'node_modules/half');
  mkdirSync(half, { recursive: true });
  writeFileSync(join(half, 'index.js'), "module.exports = require(__dirname + '/half.json');");
  writeFileSync(join(half, 'half.json'), '21');

  await t.test(
    'several instances of the executable can start concurrently on first use',
    async () => {
      const starts = Array.from({ length: 5 }, () => skein(['version'], { PATH: '' }));
      for (const { stdout, stderr } of await Promise.all(starts))
        assert.match(stderr + stdout, /^skein \d/);
      assert.deepEqual(globSync('**/*.tmp', { cwd: cache }), []);
    },
  );

  await t.test(
    'the executable rejects a cache directory that other users can write to',
    async () => {
      const shared = join(home, 'shared');
      mkdirSync(shared);
      chmodSync(shared, 0o777);
      await assert.rejects(skein(['version'], { XDG_CACHE_HOME: shared }), {
        code: 2,
        stderr: /other users can write to .*\nSet XDG_CACHE_HOME/,
      });
    },
  );

  await t.test("error hints use the executable's actual name", async () => {
    await assert.rejects(skein(['status']), { code: 3, stderr: /`\.\.\/skein-x[ `]/ });
  });

  await t.test('the executable has the topics of `skein help`', async () => {
    assert.match((await skein(['help', 'sandbox'])).stdout, /^ +profile bwrap /m);
  });

  await t.test('the executable starts the node of --local', async () => {
    writeFileSync(join(work, 'local.yaml'), 'modules:\n  say: { run: echo $((6 * 7)) }\n');
    const { stdout } = await skein(['run', 'local.yaml', '--local', '--logs']);
    assert.match(stdout, /say +\| 42$/m);
  });

  await t.test('the executable reads a workbook', async () => {
    const sheet = fileURLToPath(
      new URL('../../pipeline/tables/fixtures/samples.xlsx', import.meta.url),
    );
    const params = { samples: { type: 'table' } };
    const modules = { each: { foreach: '${{ params.samples }}', run: 'true' } };
    writeFileSync(join(work, 'table.json'), JSON.stringify({ params, modules }));
    const { stdout } = await skein([
      'pipeline',
      'validate',
      'table.json',
      '-p',
      `samples=${sheet}`,
    ]);
    assert.match(stdout, /^007 +0042 +5 µl/m);
  });

  const network = ['--no-mdns', '--http-port', '0', '--p2p-port', '0', '--p2p-host', '127.0.0.1'];
  const node = spawnTied(executable, [...network, '--tls-self-signed'], env);
  const exited = once(node, 'exit');
  const lines: LogLine[] = [];
  createInterface(node.stdout!).on('line', (text) => lines.push(JSON.parse(text) as LogLine));
  const event = (name: string) => until(name, () => lines.find((line) => line.event === name));
  try {
    const started = await event('node-started');
    await event('leader-elected');
    const api = ['--api', String(started['httpsUrl'])];

    await t.test("the printed join command uses the executable's path", () => {
      assert.ok(String(started['join']).startsWith(`${executable} `), String(started['join']));
    });

    await t.test("the web UI is served even after the executable's cache is deleted", async () => {
      const url = String(started['httpUrl']);
      rmSync(cache, { recursive: true, maxRetries: 5 });
      const page = await until('the web UI', async () => {
        const text = await (await fetch(url)).text();
        return text.includes('<script') ? text : undefined;
      });
      const [, source = ''] = /<script[^>]* src="([^"]+)"/.exec(page) ?? [];
      await until('its script', async () => {
        const { headers } = await fetch(new URL(source, url));
        return /javascript/.test(headers.get('content-type') ?? '');
      });
    });

    await t.test(
      'the executable runs a pipeline that is submitted over HTTPS with a pinned certificate',
      async () => {
        const pin = ['--tls-fingerprint', String(started['tlsFingerprint'])];
        const { stdout } = await skein(['run', '--logs', 'pipeline.yaml', ...api, ...pin]);
        assert.match(stdout, /it is 42/);
        assert.match(stdout, /double\.ts:2/);
        await assert.rejects(skein(['status', ...api], { SKEIN_TLS_FINGERPRINT: '0'.repeat(64) }), {
          code: 3,
          stderr: /does not match the pinned fingerprint.*\nhint: Either/,
        });
      },
    );
  } finally {
    node.kill('SIGTERM');
    assert.deepEqual(await exited, [0, null]);
  }
});
