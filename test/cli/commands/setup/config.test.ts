/** Tests the configuration file, `skein config` and the precedence of SKEIN_API. */
import assert from 'node:assert/strict';
import { lstatSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import test from 'node:test';
import type { NodeOptions } from '../../../../src/options.ts';
import { configSchema } from '../../../../src/options/config-schema.ts';
import { knownDataDirs, rememberDataDir } from '../../../../src/io/data-dir/known-dirs.ts';
import { FakeNode } from '../../../support/fake-node.ts';
import { TestBed } from '../../harness.ts';

function configure(bed: TestBed, text: string): string {
  const path = join(bed.home, 'config', 'skein', 'config.yaml');
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
  return path;
}

/** Returns the options with which `skein up` would start a node. */
async function optionsOf(
  bed: TestBed,
  argv: readonly string[] = [],
  env: Record<string, string> = {},
): Promise<NodeOptions> {
  let found: NodeOptions | undefined;
  const { stderr } = await bed.run(argv, {
    env,
    startNode: (options) => {
      found = options;
      return Promise.reject(new Error('not started'));
    },
  });
  assert.ok(found, stderr);
  return found;
}

test('flags override environment variables, which override the config file', async (t) => {
  const bed = new TestBed(t);
  const path = configure(bed, 'name: 007\nslots: 3\nlabel: [a, b=c]\nno-mdns: true\ndata-dir: d\n');
  writeFileSync(join(bed.home, 'skein.yaml'), 'name: pipeline\nmodules: {}\n');
  const { name, slots, labels, mdns, dataDir } = await optionsOf(bed);
  assert.deepEqual(
    [name, slots, labels, mdns, dataDir],
    ['007', 3, { a: '', b: 'c' }, false, join(dirname(path), 'd')],
  );
  const env = { SKEIN_SLOTS: '5', SKEIN_LABEL: 'e', SKEIN_NO_MDNS: '0', SKEIN_NAME: 'env' };
  const both = await optionsOf(bed, ['--name', 'flag'], env);
  assert.deepEqual([both.name, both.slots, both.labels, both.mdns], ['flag', 5, { e: '' }, true]);
  const other = join(bed.home, 'other.yaml');
  assert.match((await bed.run(['--config', other])).stderr, /other\.yaml does not exist/);
  writeFileSync(other, 'slots: 9');
  assert.equal((await optionsOf(bed, ['--config', other])).slots, 9);
  assert.equal((await optionsOf(bed, [], { SKEIN_CONFIG: other })).name, '');
});

test('an invalid config file prevents startup, and the error gives the line number', async (t) => {
  const bed = new TestBed(t);
  for (const [text, expected] of [
    ['name: a\nslotz: 4', /config\.yaml:2: unknown .*"slotz" \(did you mean slots\?\)/],
    ['dataDir: /x', /did you mean data-dir/],
    ['mdns: false', /did you mean no-mdns/],
    ['key: hunter2', /key is a secret.*use key-file/],
    ['\nslots: many', /config\.yaml:2: slots is "many"/],
    ['slots: [1, 2]', /slots must be one value/],
    ['label: {a: b}', /label must be a value or a list/],
    ['slots: 1\nslots: 2', /config\.yaml:2: invalid YAML/],
    ['- slots', /must consist of lines/],
  ] as const) {
    configure(bed, text);
    const { code, stderr } = await bed.run([]);
    assert.equal(code, 2, text);
    assert.match(stderr, expected);
    assert.doesNotMatch(stderr, /hunter2/);
  }
});

test('`config set` preserves comments and symlinks, and never writes an invalid file', async (t) => {
  const bed = new TestBed(t);
  const path = join(bed.home, 'link.yaml');
  const target = configure(bed, '# Top\nname: a\nslots: 2 # few\nlabel:\n  - gpu # big\n  - old\n');
  symlinkSync(target, path);
  const run = (...argv: string[]) => bed.run(['config', ...argv], { env: { SKEIN_CONFIG: path } });
  await run('set', 'slots', '0');
  await run('set', 'label', 'gpu', 'new');
  await run('set', 'data-dir', 'here');
  await run('unset', 'name');
  const expected = `# Top\nslots: 0 # few\nlabel:\n  - gpu # big\n  - new\ndata-dir: ${bed.home}/here\n`;
  assert.equal(readFileSync(target, 'utf8'), expected);
  for (const argv of [
    ['slots', 'x'],
    ['slots', '1', '2'],
    ['slot', '1'],
    ['no-vote', 'true'],
    ['name', ''],
  ])
    assert.equal((await run('set', ...argv)).code, 2, argv.join(' '));
  assert.equal(readFileSync(target, 'utf8'), expected);
  assert.ok(lstatSync(path).isSymbolicLink());
});

test('`config unset` can remove a misspelt key, and leaves an empty file usable', async (t) => {
  const bed = new TestBed(t);
  const path = configure(bed, '# Mine\nslotz: 1\n');
  assert.equal((await bed.run(['config', 'unset', 'slotz'])).code, 0);
  assert.equal((await bed.run(['config', 'set', 'fence', 'echo a: #b'])).code, 0);
  assert.equal((await optionsOf(bed)).fence, 'echo a: #b');
  assert.match(readFileSync(path, 'utf8'), /^# Mine$/m);
});

test('`config view` shows the source of each setting and hides secrets', async (t) => {
  const bed = new TestBed(t);
  configure(bed, 'name: file\nslots: 3\n');
  const env = { SKEIN_NAME: 'env', SKEIN_KEY: 'hunter2' };
  const { stdout } = await bed.run(['config', 'view', '--origin'], { env });
  assert.match(stdout, /^name +SKEIN_NAME +env$/m);
  assert.match(stdout, /^slots +\S+config\.yaml:2 +3$/m);
  assert.match(stdout, /^cluster-name +default +\(skein\)$/m);
  const json = await bed.run(['config', 'view', '-o', 'json'], { env });
  assert.doesNotMatch(stdout + json.stdout, /hunter2/);
});

test('the CLI prefers SKEIN_API, then the configured data directory, then any local node', async (t) => {
  const bed = new TestBed(t);
  await bed.serve(new FakeNode(['first']), 0);
  await bed.serve(new FakeNode(['configured']), 1);
  const { listener } = await bed.serve(new FakeNode(['remote']), 2);
  const status = (env = {}) => bed.run(['status', '-o', 'name'], { env });
  assert.equal((await status()).stdout, 'first\n');
  configure(bed, 'data-dir: ~/data/skein/1\nslotz: 1\n');
  assert.equal((await status()).stdout, 'configured\n');
  assert.equal((await status({ SKEIN_API: listener.url })).stdout, 'remote\n');
  await listener.close();
  assert.equal((await status({ SKEIN_API: listener.url })).code, 3);
});

test('the CLI warns when it falls back from SKEIN_API to the node in SKEIN_DATA_DIR', async (t) => {
  const bed = new TestBed(t);
  await bed.serve(new FakeNode(['local']), 0);
  const { listener } = await bed.serve(new FakeNode(['remote']), 1);
  const env = { SKEIN_API: listener.url, SKEIN_DATA_DIR: 'data/skein/0' };
  const status = (...flags: string[]) => bed.run(['status', '-o', 'name', ...flags], { env });
  assert.equal((await status()).stdout, 'remote\n');
  assert.equal((await status('--data-dir', 'data/skein/0')).stdout, 'local\n');
  await listener.close();
  const { stdout, stderr } = await status();
  assert.equal(stdout, 'local\n');
  assert.match(stderr, /^warning: using the node in .*SKEIN_API.*nothing is listening\)\n$/);
  assert.equal((await status('--api', listener.url)).code, 3);
});

test('finds both named and numbered data directories', (t) => {
  const env = { XDG_DATA_HOME: new TestBed(t).home };
  const dataDirs = ['0', 'main'].map((name) => join(env.XDG_DATA_HOME, 'skein', name));
  for (const dataDir of dataDirs) {
    mkdirSync(dataDir, { recursive: true });
    rememberDataDir(dataDir, env);
  }
  assert.deepEqual(knownDataDirs(env), dataDirs);
});

test('`config set` validates a timeout against the other settings in the file', async (t) => {
  const bed = new TestBed(t);
  const set = ['config', 'set', 'node-timeout', '45s'];
  assert.match((await bed.run(set)).stderr, /Raise --quorum-timeout first/);
  configure(bed, 'quorum-timeout: 1m\n');
  assert.equal((await bed.run(set)).code, 0);
  assert.equal((await optionsOf(bed)).timing.sessionTtlMs, 45_000);
});

test('`config schema` prints the JSON Schema', async (t) => {
  const { stdout } = await new TestBed(t).run(['config', 'schema']);
  assert.deepEqual(JSON.parse(stdout), configSchema());
});

test('`config unset` warns if the remaining options would stop a node from starting', async (t) => {
  const bed = new TestBed(t);
  configure(bed, 'quorum-timeout: 1m\nnode-timeout: 45s\n');
  const { code, stderr } = await bed.run(['config', 'unset', 'quorum-timeout']);
  assert.equal(code, 0);
  assert.match(stderr, /^warning: a node cannot start .*--node-timeout \(45s\)/);
  assert.equal((await bed.run(['config', 'unset', 'node-timeout'])).stderr, '');
});
