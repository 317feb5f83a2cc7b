/** A real node with a module user. Enforced limits need the virtual machine. */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { fileURLToPath } from 'node:url';
import type { NodeJson } from '../../../src/http/views/cluster.ts';
import { ID, skip as noModuleUser } from '../../executor/workdir/isolation/lab.ts';
import { TEST_MS_MAX } from '../../support/time-limits.ts';
import { until } from '../support/until.ts';

const NODE_ID = ID + 1;
const PROGRAM = fileURLToPath(new URL('../../../dist/node.js', import.meta.url));
const CAPABILITIES = '+setuid,+setgid,+kill,+sys_ptrace,+chown,+fowner,+dac_override';
const UP = [
  'up',
  '--name=n0',
  '--no-mdns',
  '--p2p-host=127.0.0.1',
  '--p2p-port=0',
  '--http-port=0',
];
const skip = noModuleUser || (spawnSync('setpriv', ['-V']).status !== 0 && 'needs setpriv');

/** A host with an unprivileged account for the node, whose home directory is private. */
function host(t: TestContext) {
  const root = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'skein-host-')));
  const [home, bin] = [join(root, 'home'), join(root, 'bin')];
  fs.chmodSync(root, 0o755);
  fs.mkdirSync(bin);
  fs.mkdirSync(home, { mode: 0o700 });
  fs.chownSync(home, NODE_ID, NODE_ID);
  const options = { cwd: home, env: { HOME: home, PATH: `${bin}:/usr/bin:/bin` } };
  const argv = (capabilities: string, args: readonly string[]): string[] => [
    `--reuid=${NODE_ID}`,
    `--regid=${NODE_ID}`,
    '--clear-groups',
    `--inh-caps=${capabilities}`,
    `--ambient-caps=${capabilities}`,
    process.execPath,
    PROGRAM,
    ...args,
  ];
  const run = (capabilities: string, args: readonly string[]) =>
    spawnSync('setpriv', argv(capabilities, args), {
      ...options,
      encoding: 'utf8',
      timeout: TEST_MS_MAX / 2,
    });
  let stop = async (): Promise<unknown> => undefined;
  t.after(async () => {
    await stop();
    fs.rmSync(root, { recursive: true, force: true, maxRetries: 5 });
  });
  return {
    root,
    home,
    bin,
    skein: (...args: string[]) => run('-all', args),
    privileged: (...args: string[]) => run(CAPABILITIES, args),
    start: async (...flags: string[]): Promise<void> => {
      const node = spawn('setpriv', argv(CAPABILITIES, [...UP, ...flags]), options);
      const exited = once(node, 'exit');
      stop = () => (node.kill(), exited);
      let log = '';
      for (const stream of [node.stdout, node.stderr]) stream.on('data', (text) => (log += text));
      await until('the node starts', () => log.includes('node-started') || node.exitCode !== null);
      assert.equal(node.exitCode, null, log);
    },
  };
}

test('a node refuses to start if it cannot isolate modules or enforce limits', { skip }, (t) => {
  const { root, skein, privileged } = host(t);
  const tlsKey = join(root, 'tls.key');
  fs.writeFileSync(tlsKey, '');
  fs.chmodSync(tlsKey, 0o644);
  for (const [{ status, stderr }, reason] of [
    [skein(...UP, `--module-user=${ID}`), /lacks the capabilities CAP_SETUID[^]*--isolate/],
    [privileged(...UP, `--module-user=${ID}`), /cannot enter the work directory[^]*--scratch-dir/],
    [privileged(...UP, `--module-user=${ID}`, `--tls-key=${tlsKey}`), /can read .*tls\.key/],
    [skein(...UP, '--enforce-limits'), /Cannot enforce limits: .*cgroup[^]*service install/],
  ] as const) {
    assert.match(stderr, reason);
    assert.equal(status, 2);
  }
});

test(
  "a pipeline does not get the node's rights, and the operator keeps them",
  { skip, timeout: TEST_MS_MAX },
  async (t) => {
    const { root, home, bin, skein, start } = host(t);
    fs.writeFileSync(join(bin, 'whose'), '#!/bin/sh\necho "$(id -u).0"\n', { mode: 0o755 });
    await start(`--module-user=${ID}`, `--scratch-dir=${join(root, 'scratch')}`, '--tool=whose');

    const { capabilities } = JSON.parse(
      skein('node', 'view', 'n0', '-o', 'json').stdout,
    ) as NodeJson;
    const { moduleUser, noLocalTrust, tools, httpUrls = [] } = capabilities;
    assert.deepEqual([moduleUser, noLocalTrust, tools['whose']], [`${ID}`, true, `${ID}.0`]);
    const url = httpUrls[0] ?? new URL(skein('open', '--print').stdout).origin;
    assert.equal((await fetch(`${url}/api/v1/status`, { method: 'HEAD' })).status, 401);
    assert.equal(skein('node', 'list', '--api', url).status, 0, 'the CLI finds the token');

    const towns = join(home, 'node_modules', 'towns');
    fs.mkdirSync(towns, { recursive: true });
    fs.writeFileSync(join(towns, 'town.txt'), 'Lindau');
    fs.writeFileSync(join(towns, 'index.js'), "exports.file = __dirname + '/town.txt';");
    fs.writeFileSync(
      join(home, 'look.ts'),
      `import assert from 'node:assert'; import fs from 'node:fs'; import { file } from 'towns';
      export default () => {
        assert.equal(fs.readFileSync(file, 'utf8'), 'Lindau');
        for (const each of [file, file + '.new']) assert.throws(() => fs.writeFileSync(each, ''), /EACCES/);
      };`,
    );
    fs.writeFileSync(join(home, 'look.yaml'), 'modules: { look: { uses: ./look.ts } }');
    const looked = skein('run', 'look.yaml');
    assert.equal(looked.status, 0, `npm packages are read-only: ${looked.stdout}${looked.stderr}`);

    const addTrigger = (name: string, keys: string): void => {
      fs.writeFileSync(join(home, 't.yaml'), `name: ${name}\n${keys}\nmodules: { a: { run: ls } }`);
      const added = skein('trigger', 'add', 't.yaml');
      assert.equal(added.status, 0, added.stderr);
    };
    addTrigger(
      'watch',
      `params: { f: { type: file } }\non: { files: { path: ${home}/.config/skein, glob: '*' } }`,
    );
    addTrigger('fetch', `source: { git: ${home} }`);
    assert.match(
      skein('trigger', 'run', 'fetch').stderr,
      /does not read repositories on its own host/,
    );
    await until('the watch fails', () =>
      /cannot read .*permission denied/.test(skein('node', 'view', 'n0').stdout),
    );

    const check = `test $(id -u) = ${ID} -a ! -r ${home}/.config/skein/cluster.key`;
    fs.writeFileSync(join(home, 'p.yaml'), `modules: { a: { run: '${check}' } }`);
    const ran = skein('run', 'p.yaml');
    assert.equal(ran.status, 0, ran.stdout + ran.stderr);
  },
);
