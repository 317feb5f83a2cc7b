/** What a module with a temporary home directory installs is found first, and stays its own. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { bench, steps, temporaryFolder } from '../harness.ts';

const PATH = process.env['PATH']!;

function lacks(command: string): string | false {
  if (process.platform === 'win32') return 'needs a POSIX system';
  return spawnSync('sh', ['-c', command]).status !== 0 && `\`${command}\` fails`;
}

/** Runs the scripts as the steps of one module, on a node with these variables. */
async function succeeds(t: TestContext, env: Record<string, string>, ...scripts: string[]) {
  const before = process.env;
  process.env = { ...before, ...env };
  t.after(() => void (process.env = before));
  const { run } = bench(t);
  const execution = steps(scripts, { spec: { temporaryHome: true, timeoutMs: 100_000 } });
  const outcome = await run(execution);
  assert.ok(outcome.ok, JSON.stringify(outcome));
}

/** Builds version 2 of the package `shop`, whose program prints that version. */
const WHEEL = String.raw`d=shop-2.dist-info; mkdir $d; touch $d/RECORD
echo 'def main(): print(2)' > shop.py
printf 'Metadata-Version: 2.1\nName: shop\nVersion: 2\n' > $d/METADATA
printf 'Wheel-Version: 1.0\nRoot-Is-Purelib: true\n' > $d/WHEEL
printf '[console_scripts]\nshop = shop:main\n' > $d/entry_points.txt
python3 -m zipfile -c shop-2-py3-none-any.whl shop.py $d; rm -r shop.py $d`;

test("pip leaves the node's Python unchanged [full]", async (t) => {
  const reason = lacks('python3 -c "import pip, venv"');
  if (reason) return t.skip(reason);
  const node = temporaryFolder(t);
  const [python, check] = [join(node, 'bin/python3'), join(node, 'bin/check')];
  execFileSync('python3', ['-m', 'venv', '--without-pip', '--system-site-packages', node]);
  const site = execFileSync(python, ['-c', 'import site; print(site.getsitepackages()[0])']);
  writeFileSync(join(site.toString().trim(), 'shop.py'), 'def main(): print(1)');
  writeFileSync(check, `#!${python}\nimport shop; shop.main()`, { mode: 0o755 });
  await succeeds(
    t,
    { PATH: `${node}/bin:${PATH}` },
    `test "$(python -c 'import shop; shop.main()')" = 1`,
    `${WHEEL}; python -m pip install --no-index ./*.whl; echo /other >> "$SKEIN_PATH"`,
    `test "$(shop)$(check)$(PYTHONPATH=. python3 -c 'import shop; shop.main()')" = 222`,
    `python -m venv --without-pip own; [[ $(cat own/pyvenv.cfg) != */.local/* ]]`,
  );
  assert.equal(execFileSync(check, { encoding: 'utf8' }), '1\n');
});

test('npm installs a global package into the home directory [full]', async (t) => {
  const reason = lacks('command -v npm');
  if (reason) return t.skip(reason);
  const node = temporaryFolder(t);
  await succeeds(
    t,
    { PREFIX: node },
    `echo '{ "name": "shop", "version": "1.0.0", "bin": "shop" }' > package.json
    printf '#!/bin/sh\\necho 2' > shop
    unset npm_config_prefix; npm install -g --offline --no-audit .`,
    'test "$(shop)" = 2',
  );
  assert.equal(existsSync(join(node, 'bin')), false);
});

test("the node's variables do not lead installers out of the home directory [full]", (t) =>
  succeeds(
    t,
    { GOPATH: '/go', GEM_HOME: '/gems', GEM_PATH: '', CARGO_HOME: '/cargo' },
    'for each in "$GOPATH" "$GEM_HOME" "$CARGO_INSTALL_ROOT"; do [[ $each = ~/* && $PATH = *:$each/bin:* ]]; done',
    'test "$GEM_PATH $CARGO_HOME" = "$GEM_HOME:/gems: /cargo"',
  ));

test('what pip installs still works when ~/.local comes from a cache [full]', async (t) => {
  const reason = lacks('python3 -c "import pip, site; assert site.ENABLE_USER_SITE"');
  if (reason) return t.skip(reason);
  const env = { ARCHIVE: join(temporaryFolder(t), 'home.tar') };
  for (const option of ['--user', '']) {
    const install = `${WHEEL}; python3 -m pip install ${option} --no-index ./*.whl`;
    await succeeds(t, env, install, 'tar -C ~ -cf "$ARCHIVE" .local; rm -r ~/.local');
    await succeeds(t, env, 'tar -C ~ -xf "$ARCHIVE"; test "$(shop)" = 2; python3 -c "import shop"');
  }
});

test('a cached Python script keeps its docstring, encoding and future imports [full]', async (t) => {
  const reason = lacks('python3 -c "import pip"');
  if (reason) return t.skip(reason);
  const env = { ARCHIVE: join(temporaryFolder(t), 'home.tar') };
  await succeeds(
    t,
    env,
    String.raw`${WHEEL}; python3 -m zipfile -e ./*.whl .; s=shop-2.data/scripts; mkdir -p $s
    printf '#!python\n"Usage"\nprint(__doc__)' > $s/plain
    printf '#!python\n# coding: latin-1\n"\351"\nprint(ord(__doc__))' > $s/latin
    printf '#!python\n"Later"\nfrom __future__ import division\nprint(__doc__)' > $s/future
    chmod +x $s/*; python3 -m zipfile -c ./*.whl shop.py shop-2.d*`,
    'python3 -m pip install --no-index ./*.whl; tar -C ~ -cf "$ARCHIVE" .local; rm -r ~/.local',
  );
  await succeeds(
    t,
    env,
    'tar -C ~ -xf "$ARCHIVE"',
    'test "$(plain 2>&1) $(latin) $(future)" = "Usage 233 Later"',
  );
});

test('Yarn installs a global package into the home directory [full]', async (t) => {
  const reason = lacks('COREPACK_ENABLE_NETWORK=0 yarn --version | grep "^1\\."');
  if (reason) return t.skip(reason);
  await succeeds(
    t,
    { PREFIX: temporaryFolder(t) },
    `echo '{ "name": "shop", "version": "1.0.0", "bin": "shop" }' > package.json
    printf '#!/bin/sh\\necho 2' > shop
    unset npm_config_prefix; [[ $(yarn global dir) = ~/* ]]; yarn global add --offline "file:$PWD"`,
    'test "$(shop) $(command -v shop)" = "2 $HOME/.yarn/bin/shop"',
  );
});

test("Composer keeps the node's logins, but not its directory [full]", async (t) => {
  const node = temporaryFolder(t);
  writeFileSync(join(node, 'auth.json'), '{}');
  await succeeds(
    t,
    { COMPOSER_HOME: node },
    'cd "$COMPOSER_HOME"; test -s auth.json; mkdir vendor; [[ $PATH = *:$PWD/vendor/bin:* ]]',
  );
  assert.equal(existsSync(join(node, 'vendor')), false);
});
