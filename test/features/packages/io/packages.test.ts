import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { pinnedPackages } from '../../../../src/core/cell/images/package-pins.ts';
import type { Outcome } from '../../../../src/core/cell/spec/types.ts';
import { canSandbox } from '../../../../src/executor/capabilities/bubblewrap.ts';
import { findMicromamba } from '../../../../src/executor/capabilities/micromamba.ts';
import {
  openPackages,
  type CondaPackagesInit,
} from '../../../../src/features/packages/io/conda-packages.ts';
import { lockOf } from '../../../../src/features/packages/io/lock.ts';
import { nodeSettings } from '../../../../src/features/packages/io/node-settings.ts';
import type {
  LocalPackages,
  PackageLock,
  PackageRequest,
  ResolvedPackages,
} from '../../../../src/ports/packages.ts';
import { python } from '../../../executor/drivers/python/support.ts';
import { bench, command, lives, steps, temporaryFolder, until } from '../../../executor/harness.ts';
import { writeChannel, type TestPackage } from './channel.ts';
import { inNewOverlay } from '../../../../src/executor/process/overlay/program.ts';

const canMount =
  process.getuid?.() === 0 && spawnSync('unshare', ['-m', 'unshare', '-U', 'true']).status === 0;
const skip = findMicromamba(process.env) === undefined && 'needs micromamba';
const tool = { name: 'tool', version: '1.0' };
const withScript = (script: string): TestPackage => ({
  ...tool,
  files: { 'bin/.tool-post-link.sh': script },
});

/** Returns a home directory whose `.condarc` makes it the mirror of all channels. */
function mirror(t: TestContext, packages: readonly TestPackage[]): string {
  const home = temporaryFolder(t);
  fs.chmodSync(home, 0o755);
  writeChannel(join(home, 'conda-forge'), packages);
  fs.writeFileSync(join(home, '.condarc'), `channel_alias: file://${home}\n`);
  return home;
}

function node(
  t: TestContext,
  home: string,
  env: NodeJS.ProcessEnv = {},
  more: Partial<CondaPackagesInit> = {},
) {
  const workDir = join(home, 'work');
  fs.mkdirSync(workDir, { recursive: true });
  const events: string[] = [];
  const packages = openPackages({
    workDir,
    env: { PATH: process.env['PATH'], MAMBA_EXE: findMicromamba(process.env), HOME: home, ...env },
    user: undefined,
    observer: { notify: ({ event }) => events.push(event) },
    stopped: t.signal,
    ...more,
  });
  const resolve = (specs: string[], more?: Partial<PackageRequest>) =>
    new Promise<ResolvedPackages>((done) =>
      packages.resolve({ specs, channels: [], ...more }, done),
    );
  const ensure = (lock: PackageLock) =>
    new Promise<LocalPackages>((done) => packages.ensure(lock, done));
  return {
    workDir,
    events,
    storage: packages.storage,
    resolve,
    ensure,
    lock: async (...args: Parameters<typeof resolve>) => {
      const result = await resolve(...args);
      return result.type === 'resolved' ? result.lock : assert.fail(result.reason);
    },
    ready: async (lock: PackageLock) => {
      const result = await ensure(lock);
      return result.type === 'ready' ? result : assert.fail(result.reason);
    },
  };
}

test(
  "an environment has no hard links into the user's package cache [full]",
  { skip },
  async (t) => {
    const home = mirror(t, [tool]);
    fs.appendFileSync(join(home, '.condarc'), `pkgs_dirs: [${home}/pkgs]\n`);
    const args = ['create', '-y', '-p', join(home, 'own'), 'tool'];
    assert.equal(spawnSync(findMicromamba(process.env)!, args, { env: { HOME: home } }).status, 0);
    const a = node(t, home);
    const { environment } = await a.ready(await a.lock(['tool']));
    assert.equal(fs.statSync(join(environment.prefix, 'bin/tool')).nlink, 1);
  },
);

async function succeeds(running: Promise<Outcome>): Promise<void> {
  const outcome = await running;
  assert.ok(!outcome.error, JSON.stringify(outcome));
}

test('a lock has no credentials, and its ID depends on checksums but not on channels', () => {
  const of = (channel: string, md5: string): PackageLock =>
    lockOf({ specs: ['a'], channels: [channel] }, [
      { channel, subdir: 'noarch', fn: 'a-1-0.conda', md5 },
    ]);
  const lock = of('https://me:secret@mirror.test/t/secret/lab', '1');
  assert.doesNotMatch(lock.text, /secret/);
  assert.equal(lock.id, of('lab', '1').id);
  assert.notEqual(lock.id, of('lab', '2').id);
});

test('finds micromamba where its installer puts it, and prefers MAMBA_EXE', (t) => {
  const HOME = temporaryFolder(t);
  assert.equal(findMicromamba({ HOME }), undefined);
  const [usual, MAMBA_EXE] = [join(HOME, '.local/bin/micromamba'), join(HOME, 'micromamba')];
  fs.mkdirSync(dirname(usual), { recursive: true });
  for (const file of [usual, MAMBA_EXE]) fs.writeFileSync(file, '', { mode: 0o755 });
  assert.equal(findMicromamba({ HOME }), usual);
  assert.equal(findMicromamba({ HOME, MAMBA_EXE }), MAMBA_EXE);
});

test(
  'shares a solve, prefers portable builds and explains a failure [full]',
  { skip },
  async (t) => {
    const home = mirror(t, [tool, { ...tool, version: '2.0', depends: ['__glibc >=2.29'] }]);
    const a = node(t, home);
    const [first, second] = await Promise.all([a.lock(['tool']), a.lock(['tool'])]);
    assert.equal(first, second);
    assert.match(first.text, /^conda-forge\/noarch\/tool-1\.0-0/m);
    assert.match(JSON.stringify(await a.resolve(['tool=3'])), /"failed".*tool =3.* does not exist/);
    assert.match(JSON.stringify(await a.resolve(['--help'])), /"failed".*does not name a package/);
    writeChannel(join(home, 'lab'), [{ name: 'extra', version: '1', depends: ['tool'] }]);
    await a.ready(await a.lock(['extra'], { channels: ['lab'] }));
    assert.equal((await a.resolve(['extra'], { channels: ['lab', 'nodefaults'] })).type, 'failed');
    if (process.platform !== 'linux') return;
    const old = node(t, home, { CONDA_OVERRIDE_GLIBC: '2.28' });
    assert.match(
      JSON.stringify(await old.ensure(await a.lock(['tool=2']))),
      /unavailable.*__glibc/,
    );
  },
);

test(
  "installs a lock once from the node's own mirror, and refuses other content [full]",
  { skip },
  async (t) => {
    const [first, second] = [mirror(t, [tool]), mirror(t, [])];
    const lock = await node(t, first).lock(['tool']);
    fs.renameSync(join(first, 'conda-forge'), join(second, 'copy'));
    fs.appendFileSync(join(second, '.condarc'), 'channels: [copy]\n');
    const b = node(t, second);
    const [one] = await Promise.all([b.ready(lock), b.ready(lock), b.ready(lock)]);
    assert.deepEqual(b.events, ['packages-installing']);
    assert.deepEqual((await node(t, second).ready(lock)).environment, one.environment);
    assert.equal((await node(t, mirror(t, [withScript('true')])).ensure(lock)).type, 'unavailable');
  },
);

test(
  'rebuilds a changed environment, and keeps the old one while it is in use [full]',
  { skip },
  async (t) => {
    const a = node(t, mirror(t, [tool, { ...tool, name: 'other' }]));
    const lock = await a.lock(['tool']);
    const first = await a.ready(lock);
    await a.ready(await a.lock(['other']));
    const evictable = a.storage.list().filter(({ isEvictable }) => isEvictable);
    assert.ok(evictable.every(({ key }) => key === 'packages-index'));
    fs.writeFileSync(join(first.environment.prefix, 'bin/added'), '');
    const second = await a.ready(lock);
    assert.ok(!fs.existsSync(join(second.environment.prefix, 'bin/added')));
    assert.ok(fs.existsSync(first.environment.prefix));
    fs.appendFileSync(join(second.environment.prefix, 'bin/tool'), 'echo changed');
    for (const { release, environment } of [first, second]) {
      release();
      assert.ok(await until(() => !fs.existsSync(dirname(environment.prefix))));
    }
  },
);

test('a restarted node ends an orphaned build and starts over [full]', { skip }, async (t) => {
  const home = mirror(t, [
    withScript('[ -e ~/pid ] || { echo $$ > ~/p; mv ~/p ~/pid; sleep 60; }'),
  ]);
  const a = node(t, home);
  const lock = await a.lock(['tool']);
  const orphan = a.ensure(lock);
  assert.ok(await until(() => fs.existsSync(join(home, 'pid'))));
  const { environment } = await node(t, home).ready(lock);
  const { executor, run } = bench(t, { workDir: a.workDir });
  await executor.warmUp();
  assert.ok(!lives(Number(fs.readFileSync(join(home, 'pid'), 'utf8'))));
  await orphan;
  await succeeds(run(command('tool', { environment })));
  await new Promise<void>((done) => executor.stop(done));
});

test('activates an environment for commands, steps and the sandbox [full]', { skip }, async (t) => {
  const files = {
    'etc/conda/activate.d/a.sh': 'echo noise; export A="$CONDA_PREFIX/a=1" B=theirs',
  };
  const a = node(t, mirror(t, [{ ...tool, files }]));
  const { environment } = await a.ready(await a.lock(['tool']));
  const { executor, run } = bench(t, { workDir: a.workDir });
  const check = `test "$(tool) $A $B" = "tool 1.0 ${environment.prefix}/a=1 mine"`;
  const options = { environment, env: { B: 'mine' } };
  await succeeds(run(command(check, options)));
  const install = `HOME=${dirname(a.workDir)} ${findMicromamba(process.env)} install -y tool`;
  assert.match(JSON.stringify(await run(command(install, options))), /MODULE_EXIT.*modules share/);
  await succeeds(run(steps(['echo /opt >> "$SKEIN_PATH"', check], options)));
  if (await canSandbox(process.env['PATH']!, () => {}))
    await succeeds(run(command(check, { ...options, spec: { sandbox: true } })));
  await new Promise<void>((done) => executor.stop(done));
});

test(
  "the module user installs from the node's mirror, and can then only read the result [full]",
  { skip: skip || (process.getuid?.() !== 0 && 'needs root') },
  async (t) => {
    const home = mirror(t, [withScript('echo noise; id -u > "$PREFIX/uid"')]);
    const ids = { uid: 65534, gid: 65534 };
    fs.chmodSync(join(home, '.condarc'), 0o600);
    const a = node(
      t,
      home,
      {},
      { user: { name: 'nobody', ...ids, groups: [ids.gid], home: '/nonexistent' } },
    );
    const { prefix: cwd } = (await a.ready(await a.lock(['tool']))).environment;
    const script = 'cat uid; bin/tool; find .. -writable';
    assert.equal(
      spawnSync('sh', ['-c', script], { ...ids, cwd }).stdout.toString(),
      '65534\ntool 1.0\n',
    );
  },
);

test("the module user gets the node's channel settings, but no credentials", (t) => {
  const HOME = temporaryFolder(t);
  fs.writeFileSync(join(HOME, '.condarc'), 'channels: [a]\ntoken: secret');
  fs.writeFileSync(join(HOME, '.mambarc'), 'channels: [b]');
  assert.equal(nodeSettings({ HOME }), '{"channels":["b","a"]}');
  fs.writeFileSync(join(HOME, '.mambarc'), 'channel_alias: https://me:secret@localhost');
  assert.throws(() => nodeSettings({ HOME }), /\.mambarc has credentials/);
  assert.equal(nodeSettings({ HOME, CONDARC: '/etc/conda/.condarc' }), '');
});

test(
  'uses installed versions with a warning while the channel is gone [full]',
  { skip },
  async (t) => {
    const home = mirror(t, [tool]);
    fs.appendFileSync(join(home, '.condarc'), `default_channels: ["file://${home}/none"]\n`);
    const lock = await node(t, mirror(t, [tool])).lock(['tool']);
    const { environment } = await node(t, home).ready(lock);
    fs.rmSync(join(home, 'conda-forge'), { recursive: true });
    const restarted = node(t, home);
    const earlier = await restarted.lock(['tool']);
    assert.deepEqual((await restarted.ready(earlier)).environment, environment);
    const [shown] = pinnedPackages([
      { name: 'packages tool', arch: '', id: '', lock: earlier.text },
    ]);
    assert.match(shown!.warning!, /^the versions of an earlier run are used, because/);
    assert.equal((await restarted.resolve(['tool'], { usesGpus: true })).type, 'unavailable');
    const other = await restarted.resolve(['tool'], { channels: ['defaults'] });
    assert.match(JSON.stringify(other), /replace it with `conda-forge`/);
    writeChannel(join(home, 'conda-forge'), [{ ...tool, name: 'other' }]);
    t.mock.timers.enable({ apis: ['setTimeout'] });
    const slow = restarted.lock(['tool']);
    t.mock.timers.tick(60_000);
    t.mock.timers.reset();
    assert.match((await slow).text, /^# warning .*no answer within 60 s/);
    assert.equal((await restarted.resolve(['tool'])).type, 'failed');
  },
);

test("a new mirror is not searched with the old one's package list [full]", { skip }, async (t) => {
  const home = temporaryFolder(t);
  const server = createServer(({ url }, response) =>
    fs.readFile(join(home, url!), (error, bytes) =>
      response.writeHead(error ? 404 : 200, { 'cache-control': 'max-age=600' }).end(bytes),
    ),
  );
  t.after(() => server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const a = node(t, home);
  for (const version of ['1', '2']) {
    writeChannel(join(home, version, 'conda-forge'), [{ ...tool, version }]);
    fs.writeFileSync(join(home, '.condarc'), `channel_alias: http://127.0.0.1:${port}/${version}`);
    assert.match((await a.lock(['tool'])).text, new RegExp(`/tool-${version}-0`));
  }
});

/** Writes a wheel for version 999 of `wheel`, which the environment already has. */
const WRITE_WHEEL = String.raw`
import sys, zipfile
with zipfile.ZipFile(sys.argv[1], "w") as z:
    z.writestr("wheel/__init__.py", "__version__ = '999'\ndef main(): print('new')")
    for name, text in {"METADATA": "Metadata-Version: 2.1\nName: wheel\nVersion: 999", "RECORD": "",
            "WHEEL": "Wheel-Version: 1.0", "entry_points.txt": "[console_scripts]\nwheel = wheel:main"}.items():
        z.writestr("wheel-999.dist-info/" + name, text)
`;
const FUNCTION = `
import os, subprocess, sys
def main(ctx):
    assert sys.prefix == os.environ["CONDA_PREFIX"]
    if ctx.params["installs"]:
        subprocess.check_call(["pip", "install", "-U", os.environ["WHEEL"]])
    import wheel
    assert (wheel.__version__ == "999") == ctx.params["installs"]
`;
const WRITER = `
import sys
def main(ctx):
    open(sys.prefix + "/added", "x").close()
`;

test("a module's pip changes only that module's packages [full]", { skip }, async (t) => {
  const { run } = bench(t);
  const home = temporaryFolder(t);
  const a = node(t, home, { ...process.env, MAMBA_COMPILE_PYC: 'false' });
  const resolved = await a.resolve(['python=3.12', 'wheel']);
  if (resolved.type === 'unavailable') return t.skip('needs conda-forge');
  assert.ok(resolved.type === 'resolved');
  const { environment } = await a.ready(resolved.lock);
  const env = {
    WHEEL: join(home, 'wheel-999-py3-none-any.whl'),
    WRITE_WHEEL,
    PIP_NO_INDEX: '1',
    PYTHONDONTWRITEBYTECODE: '',
  };
  const script = [
    'python -c "$WRITE_WHEEL" "$WHEEL"',
    'python -m pip install -U "$WHEEL"',
    `test "$(wheel) $(python -c 'import wheel; wheel.main()')" = "new new"`,
    'pip uninstall -y wheel setuptools',
    'wheel version | grep -v new',
  ];
  await succeeds(run(steps(script, { environment, env })));
  for (const installs of [true, false])
    await succeeds(run(python(FUNCTION, 'main', { environment, env, params: { installs } })));
  if (canMount) {
    const pool = bench(t);
    const options = { environment: { ...environment, overlay: 'privileged' as const } };
    for (let call = 0; call < 2; call++) await succeeds(pool.run(python(WRITER, 'main', options)));
  }
  // A node that has just started compares every file.
  assert.deepEqual((await node(t, home).ready(resolved.lock)).environment, environment);
});

const poetry = process.env['TEST_POETRY'];
const PYPROJECT = `[tool.poetry]
name = "app"
version = "1"
scripts = { app = "app:main" }
dependencies = { python = "*" }`;

test(
  'Poetry installs for one module only, also without an overlay [full]',
  { skip: skip || (poetry === undefined && 'needs TEST_POETRY') },
  async (t) => {
    const { run } = bench(t);
    const home = temporaryFolder(t);
    const open = () =>
      node(t, home, { ...process.env, MAMBA_COMPILE_PYC: 'false' }, { overlays: 'never' });
    const a = open();
    const resolved = await a.resolve(['python=3.12']);
    if (resolved.type === 'unavailable') return t.skip('needs conda-forge');
    assert.ok(resolved.type === 'resolved');
    const { environment } = await a.ready(resolved.lock);
    const script = [
      `echo "$PYPROJECT" > pyproject.toml; echo 'def main(): print("own")' > app.py`,
      `${poetry} install`,
      `test "$(${poetry} run app) $(cd /; app; python -c 'import app')" = "own own"`,
    ];
    await succeeds(run(steps(script, { environment, env: { PYPROJECT, HOME: home } })));
    assert.deepEqual((await open().ready(resolved.lock)).environment, environment);
  },
);

test(
  'an environment of an earlier version gets the current layer, without a new build [full]',
  { skip },
  async (t) => {
    const startup = 'lib/python3.12/site-packages/_skein_layer.py';
    const home = mirror(t, [{ ...tool, files: { [startup]: 'old' } }]);
    const nobody = { name: 'nobody', uid: 65534, gid: 65534, groups: [], home: '/nonexistent' };
    const open = () => node(t, home, {}, { user: process.getuid?.() === 0 ? nobody : undefined });
    const a = open();
    const lock = await a.lock(['tool']);
    const { prefix } = (await a.ready(lock)).environment;
    const record = `${dirname(prefix)}.json`;
    fs.writeFileSync(record, fs.readFileSync(record, 'utf8').replace(/"version":\d+,/, ''));
    for (let restart = 0; restart < 2; restart++)
      assert.equal((await open().ready(lock)).environment.prefix, prefix);
    assert.match(fs.readFileSync(join(prefix, startup), 'utf8'), /redirect_poetry/);
  },
);

test(
  'with an overlay, only its own steps see what a module writes into the environment [full]',
  { skip: skip || (!canMount && 'needs root and namespaces') },
  async (t) => {
    const { run } = bench(t);
    const a = node(t, mirror(t, [tool]), {}, { overlays: 'always' });
    const lock = await a.lock(['tool']);
    const shared = (await a.ready(lock)).environment;
    assert.equal(shared.overlay, 'privileged');
    const script = [
      'echo "echo changed" > "$CONDA_PREFIX/bin/tool"; rm -r "$CONDA_PREFIX/conda-meta"',
      'test "$(tool) $PERL5OPT $SKEIN_PACKAGES_OVERLAY" = "changed -Mmissing "',
    ];
    for (const overlay of ['privileged', 'unprivileged'] as const) {
      const environment = { ...shared, overlay };
      await succeeds(run(steps(script, { environment, env: { PERL5OPT: '-Mmissing' } })));
      await succeeds(run(command('test "$(tool)" = "tool 1.0"', { environment })));
    }
    const atFixedPath = bench(t, { fixedPath: { kind: 'privileged' } });
    const options = {
      environment: shared,
      env: { PERL5OPT: '-Mmissing' },
      spec: { fixedPath: true },
    };
    const layer = 'test "$(pwd -P) ${PATH%%:*}" = "/skein/work /skein/packages/bin"';
    await succeeds(atFixedPath.run(steps([...script, layer], options)));
    await succeeds(atFixedPath.run(command('test "$(tool)" = "tool 1.0"', options)));
    assert.equal((await a.ready(lock)).environment.prefix, shared.prefix);
  },
);

test(
  'without an overlay, a module is warned of an installation into its environment [full]',
  { skip },
  async (t) => {
    const { run } = bench(t);
    const a = node(t, mirror(t, [tool]), {}, { overlays: 'never' });
    const { environment } = await a.ready(await a.lock(['tool']));
    assert.equal((await run(command('tool', { environment }))).remark, undefined);
    const { remark } = await run(command('touch "$CONDA_PREFIX/bin/rake"', { environment }));
    assert.match(remark!, /rake was added to the packages that it shares/);
  },
);

test(
  'an overlay is the only mount that a module and the host do not share [full]',
  { skip: !canMount && 'needs root and namespaces' },
  (t) => {
    const cwd = join(temporaryFolder(t), 'a disk');
    fs.mkdirSync(cwd);
    const module = `touch env/added; mount -t tmpfs none own; touch own/of-module
      echo > mounted; read line < answered; ls late`;
    const host = `mount --make-rshared /; mount -t tmpfs none "$0"; cd "$0"
      mkdir env own late; mkfifo mounted answered
      "$@" &
      read line < mounted; ls env; ls own
      mount -t tmpfs none late; touch late/of-host; echo > answered; wait; ls own`;
    const { argv } = inNewOverlay(
      { argv: ['sh', '-c', module], env: {}, cwd },
      { kind: 'privileged', shared: join(cwd, 'env'), directory: join(cwd, 'overlay') },
    );
    const options = { encoding: 'utf8', timeout: 60_000 } as const;
    const result = spawnSync('unshare', ['-m', 'sh', '-ec', host, cwd, ...argv], options);
    assert.equal(result.stdout + result.stderr, 'of-module\nof-host\nof-module\n');
  },
);

test(
  'by default, only a node with shared mounts uses overlays [full]',
  { skip: !canMount && 'needs root and namespaces' },
  (t) => {
    const probe = import.meta.resolve('../../../../src/features/packages/io/overlay-probe.ts');
    const choose = `console.log(await (await import("${probe}")).chooseOverlay("auto", process.cwd()))`;
    const host = '"$@"; mount --make-rshared /; "$@"';
    const args = ['-m', 'sh', '-ec', host, 'sh', process.execPath, '-e', choose];
    const { stdout } = spawnSync('unshare', args, { cwd: temporaryFolder(t), encoding: 'utf8' });
    assert.equal(stdout, 'undefined\nprivileged\n');
  },
);

const oldest = process.env['TEST_MICROMAMBA_OLDEST'];

test(
  'an old micromamba installs packages, and names those that it cannot resolve [full]',
  { skip: oldest === undefined && 'needs TEST_MICROMAMBA_OLDEST' },
  async (t) => {
    const needy = { name: 'needy', version: '1', depends: ['tool >=2'] };
    const a = node(t, mirror(t, [tool, { ...tool, version: '2.0' }, needy]), { MAMBA_EXE: oldest });
    const unknown = JSON.stringify(await a.resolve(['tool', 'torhc']));
    assert.match(unknown, /"failed".*torhc.* does not exist/);
    assert.doesNotMatch(unknown, /libmamba/);
    assert.match(JSON.stringify(await a.resolve(['needy', 'tool=1'])), /"failed".*needy.*tool >=2/);
    await a.ready(await a.lock(['needy']));
  },
);
