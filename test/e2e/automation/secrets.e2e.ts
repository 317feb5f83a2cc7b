/** Secrets on real nodes: no value leaks, and they survive rotations, restores and merges. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { SecretListJson } from '../../../src/http/automation/secrets.ts';
import type { KeyJson } from '../../../src/http/views/key.ts';
import type { AcceptedJson } from '../../../src/http/views/runs.ts';
import { scenario } from '../support/scenario.ts';
import { script } from '../support/test-node.ts';
import { until } from '../support/until.ts';

const core = randomBytes(12).toString('hex');
const value = `p"w/${core} ü`;
const digest = createHash('sha256').update(value).digest('hex');
/** The plain, URL and JSON forms all contain `core`. Base64 has three alignments. */
const forms = [
  core,
  Buffer.from(core).toString('hex'),
  ...[0, 1, 2].map((at) => Buffer.from(core.slice(at, at + 18)).toString('base64')),
];

function hasValue(content: string | Buffer): boolean {
  return forms.some((form) => content.includes(form));
}

/** Returns the files that contain the value. A file that vanishes meanwhile is skipped. */
function filesWithValue(files: readonly string[]): string[] {
  return files.filter((file) => {
    try {
      return hasValue(readFileSync(file));
    } catch {
      return false;
    }
  });
}

function filesIn(directory: string): string[] {
  if (!existsSync(directory)) return [];
  return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
    const path = join(directory, entry.name);
    return entry.isDirectory() ? filesIn(path) : entry.isFile() ? [path] : [];
  });
}

const VERIFY = `[ "$(printf %s "$TOKEN" | sha256sum)" = "${digest}  -" ]`;

const SIMPLE = `modules:
  check:
    env: { TOKEN: '\${{ secrets.TOKEN }}' }
    run: |
      ${VERIFY}
`;

const leaky = (root: string): string => `name: leaky
modules:
  command:
    env:
      TOKEN: \${{ secrets.TOKEN }}
      COPY: \${{ env.TOKEN }}
    cache: { key: fixed, paths: [none] }
    services:
      helper: { run: 'echo "\${{ secrets.TOKEN }}"; sleep 600' }
    run: |
      ${VERIFY}
      echo "plain \${{ secrets.TOKEN }}"; echo "user:$COPY" | base64
      touch '${root}/started'; until [ -e '${root}/release' ]; do sleep 0.1; done
  steps:
    steps:
      - env: { TOKEN: '\${{ secrets.TOKEN }}' }
        run: |
          ${VERIFY}
      - shell: sh
        run: echo "\${{ secrets.TOKEN }}"
  function: { uses: './check.ts#check', env: { TOKEN: '\${{ secrets.TOKEN }}' } }
  unrelated: { run: 'env > env.txt', outputs: { env: env.txt } }
  fails: { run: 'echo "\${{ secrets.TOKEN }}"; exit 1' }
  long:
    env: { LONG: '\${{ secrets.TOKEN }}${'${{ secrets.LARGE }}'.repeat(5)}' }
    run: 'true'
`;

const FUNCTION = `import { createHash } from 'node:crypto';
export function check({ env }) {
  if (createHash('sha256').update(env.TOKEN).digest('hex') !== '${digest}') throw new Error('wrong');
  console.log(env.TOKEN);
}`;

scenario('secrets', {}, async (cluster, step) => {
  const path = (name: string): string => join(cluster.root, name);
  const cli = (node: string, args: readonly string[], code = 0, input = ''): string => {
    const all = [script, ...args, '--data-dir', cluster.dataDir(node)];
    const env = cluster.environmentOf('cli');
    const result = spawnSync(process.execPath, all, { env, input, encoding: 'utf8' });
    const output = result.stdout + result.stderr;
    assert.equal(result.status, code, output);
    assert.ok(!hasValue(output), output);
    return code === 0 && args.includes('json') ? result.stdout : output;
  };
  const submit = (node: string, pipeline: string, ...flags: string[]): string => {
    writeFileSync(path('pipeline.yaml'), pipeline);
    const output = cli(node, ['run', path('pipeline.yaml'), '--detach', '-o', 'json', ...flags]);
    return (JSON.parse(output) as AcceptedJson).runId;
  };
  const assertWorks = async (node: string, pipeline = SIMPLE): Promise<void> => {
    const { phase } = await cluster.final(submit(node, pipeline), cluster.node(node));
    assert.equal(phase, 'succeeded');
  };
  const namesOn = async (node: string): Promise<string[]> => {
    const { secrets } = await cluster.node(node).get<SecretListJson>('/api/v1/secrets');
    return secrets.map(({ name, state }) => `${name} ${state}`);
  };
  const storedValues = (): string[] =>
    filesWithValue(['n0', 'n1', 'n2', 'n3'].flatMap((node) => filesIn(cluster.dataDir(node))));

  await cluster.launch('n0', { bootstrap: [] });
  await until('the first node', () => cluster.node('n0').event('leader-elected'));
  await cluster.launch('n1', { args: ['--no-vote'] });
  await cluster.ready();

  await step(
    'a run with a missing secret is rejected, and a worker node can set secrets',
    async () => {
      writeFileSync(path('pipeline.yaml'), SIMPLE);
      assert.match(cli('n1', ['run', path('pipeline.yaml')], 2), /`skein secret set TOKEN`/);
      assert.match(cli('n1', ['secret', 'set', 'TOKEN'], 2, '\n'), /is empty/);
      assert.match(cli('n1', ['secret', 'set', 'GONE'], 0, 'abc'), /shorter than 6 bytes/);
      cli('n1', ['secret', 'set', 'TOKEN'], 0, `${value}\n`);
      cli('n1', ['secret', 'set', 'LARGE'], 0, randomBytes(16 * 1024).toString('hex'));
      assert.deepEqual(await namesOn('n0'), ['GONE ok', 'LARGE ok', 'TOKEN ok']);
      assert.match(cli('n0', ['audit']), /set secret TOKEN/);
    },
  );

  await step('no file, process argument, log line or reply contains the value', async () => {
    writeFileSync(path('check.ts'), FUNCTION);
    const run = submit('n0', leaky(cluster.root), '--keep-failed');
    await until('the command runs', () => existsSync(path('started')));
    assert.deepEqual(storedValues(), []);
    const pids = existsSync('/proc') ? readdirSync('/proc').filter((pid) => /^\d+$/.test(pid)) : [];
    assert.deepEqual(filesWithValue(pids.map((pid) => `/proc/${pid}/cmdline`)), []);
    writeFileSync(path('release'), '');
    const { moduleList } = await cluster.final(run);
    const failed = moduleList.filter(({ phase }) => phase !== 'succeeded').map(({ name }) => name);
    // A variable that is too long for the environment is not moved to a file.
    assert.deepEqual(failed, ['fails', 'long']);
    assert.match(cli('n0', ['logs', run, 'command']), /plain \*\*\*/);
    assert.deepEqual(storedValues(), []);

    const node = cluster.node('n0');
    const { paths } = await node.get<{ paths: Record<string, object> }>('/api/v1/openapi.json');
    const routes = Object.keys(paths)
      .filter((route) => 'get' in paths[route]! && !route.endsWith('/events'))
      .flatMap((route) => moduleList.map(({ name }) => route.replace('{module}', name)))
      .map((route) => route.replace('{run}', run).replace('{table}', 'secrets'));
    for (const route of new Set([...routes, `/api/v1/runs/${run}/events`])) {
      const { body } = await node.ask('GET', route);
      assert.ok(!hasValue(JSON.stringify(body) ?? ''), route);
    }
    const spec = await node.get(`/api/v1/runs/${run}/modules/command/spec`);
    assert.match(JSON.stringify(spec), /secrets\.TOKEN/);
    assert.ok(
      !hasValue(cluster.alive.map((each) => JSON.stringify(each.lines) + each.errors).join()),
    );
  });

  const newKey = { env: { SKEIN_KEY: '' } };
  await step('a node that joins after two rotations can use the secret', async () => {
    cli('n0', ['key', 'rotate']);
    cli('n1', ['key', 'rotate']);
    cli('n0', ['token', 'create', 'ci', '--role', 'runner']);
    cli('n0', ['backup', path('backup')]);
    assert.deepEqual(filesWithValue([path('backup')]), []);
    newKey.env.SKEIN_KEY = (await cluster.node('n0').get<KeyJson>('/api/v1/key')).key;
    await cluster.launch('n2', { ...newKey, args: ['--no-vote', '--label', 'new'] });
    await until('it has joined', async () => (await cluster.node('n0').status()).nodes === 3);
    await assertWorks('n2', `${SIMPLE}    requires: { labels: [new] }\n`);
  });

  await step('a restored node can use the secret', async () => {
    await cluster.kill(...cluster.alive);
    assert.match(cli('n3', ['restore', path('backup')]), /backup's secrets need the cluster key/);
    await cluster.ready([await cluster.launch('n3', { ...newKey, bootstrap: [] })]);
    await assertWorks('n3');
  });

  await step('a removed secret and a revoked token stay gone after a merge', async () => {
    cli('n3', ['secret', 'rm', 'GONE']);
    cli('n3', ['token', 'revoke', 'ci']);
    await cluster.launch('n0', newKey);
    await cluster.ready();
    for (const node of ['n0', 'n3']) {
      assert.deepEqual(await namesOn(node), ['LARGE ok', 'TOKEN ok']);
      assert.equal((await cluster.node(node).get<{ count: number }>('/api/v1/tokens')).count, 0);
    }
    assert.deepEqual(storedValues(), []);
  });
});
