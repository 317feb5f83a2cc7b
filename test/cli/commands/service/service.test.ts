/** The definitions that `skein service install` writes. test/hosts/systemd.e2e.ts runs them. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import {
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { baseEnvironment } from '../../../../src/executor/shared/environment.ts';
import { launchdAgent } from '../../../../src/cli/service/launchd-agent.ts';
import { TestBed } from '../../harness.ts';
import { launchd } from '../../../../src/cli/service/launchd.ts';
import { planService } from '../../../../src/cli/commands/service/service-plan.ts';
import { systemdUnit } from '../../../../src/cli/service/systemd-unit.ts';
import { stablePath } from '../../../../src/cli/service/stable-path.ts';

const skip = process.platform === 'linux' ? false : 'prints a systemd unit only on Linux';
const noPython = spawnSync('python3', ['--version']).status === 0 ? false : 'needs python3';

test(
  '`service install --print` includes PATH and the node options, and writes no files',
  { skip },
  async (t) => {
    const bed = new TestBed(t);
    const env = { PATH: '/opt/my tools:.:/bin:/bin', SKEIN_NAME: 'anser', OTHER: 'private' };
    const args = ['service', 'install', '--print', '--data-dir', '/srv/100% "$new"'];
    const { code, stdout } = await bed.run(args, { env });
    assert.equal(code, 0);
    assert.ok(stdout.includes(String.raw` up --data-dir "/srv/100%% \"$$new\""`), stdout);
    assert.match(stdout, /^Environment="PATH=\/opt\/my tools:\/bin"$/m);
    assert.match(
      stdout,
      /^Environment=SKEIN_CLONE_EXIT_CODE=78$[^]*^RestartPreventExitStatus=78$/m,
    );
    assert.match(stdout, /^Environment=SKEIN_NAME=anser$/m);
    assert.doesNotMatch(stdout, /private/);
    assert.deepEqual(readdirSync(bed.home), []);
  },
);

test(
  '`service install` rejects secrets and invalid options in the environment',
  { skip },
  async (t) => {
    const bed = new TestBed(t);
    const secret = 'a-secret-of-sufficient-length';
    for (const name of [
      'SKEIN_KEY',
      'SKEIN_HTTP_TOKEN',
      'SKEIN_FENCE_COMMAND',
      'SKEIN_DISCOVER',
      'SKEIN_SLOTS',
    ]) {
      const result = await bed.run(['service', 'install', '--print'], { env: { [name]: secret } });
      assert.deepEqual([result.code, result.stdout], [2, '']);
      assert.match(result.stderr, new RegExp(name));
      if (name !== 'SKEIN_SLOTS') assert.ok(!result.stderr.includes(secret));
    }
  },
);

test("Python's plistlib can parse the generated launchd agent file", { skip: noPython }, () => {
  const command = ['/Applications/R&D <1>/skein', 'up', '--data-dir', '/tmp/100% "é"'];
  const environment = { PATH: '/opt/a&b:/bin' };
  const script =
    'import json,plistlib,sys; print(json.dumps(plistlib.loads(sys.stdin.buffer.read())))';
  const input = launchdAgent({ command, environment }, '/tmp/skein.log');
  const { stdout, stderr } = spawnSync('python3', ['-c', script], { input, encoding: 'utf8' });
  assert.equal(stderr, '');
  const agent = JSON.parse(stdout) as Record<string, unknown>;
  assert.deepEqual(agent['ProgramArguments'], command);
  assert.deepEqual(agent['EnvironmentVariables'], environment);
  assert.deepEqual(agent['KeepAlive'], { SuccessfulExit: false });
});

test('modules do not inherit the socket of the service manager', () => {
  assert.deepEqual(baseEnvironment({ NOTIFY_SOCKET: '/run/notify' }), {
    CI: 'true',
    PYTHONUNBUFFERED: '1',
  });
});

test(
  '`service install` copies proxy settings without credentials, and lists the omitted environment variables',
  { skip },
  async (t) => {
    const env = {
      http_proxy: 'http://gate.test:3128',
      HTTPS_PROXY: 'http://me:hush@gate.test',
      CUDA_VISIBLE_DEVICES: '',
      DOCKER_HOST: 'hush',
    };
    const { stdout, stderr } = await new TestBed(t).run(['service', 'install', '--print'], { env });
    assert.match(stdout, /^Environment=http_proxy=http:\/\/gate\.test:3128$[^]*^EnvironmentFile=/m);
    assert.match(stderr, /does not get .*CUDA_VISIBLE_DEVICES, DOCKER_HOST/);
    assert.doesNotMatch(stdout + stderr, /hush/);
  },
);

const noUnix = process.platform === 'win32' && 'needs POSIX file modes and symlinks';

test(
  'a launchd agent file with credentials is readable only by its owner',
  { skip: noUnix },
  (t) => {
    const manager = launchd({ HOME: new TestBed(t).home });
    const definition = {
      command: ['skein'],
      environment: {},
      secrets: { https_proxy: 'me:hush@gate' },
    };
    manager.save(definition);
    assert.match(readFileSync(manager.file, 'utf8'), /me:hush@gate/);
    assert.equal(statSync(manager.file).mode & 0o777, 0o600);
    assert.doesNotMatch(manager.render(definition), /hush/);
  },
);

/** Stands in for a launchd whose agent is still running at the first check after SIGTERM. */
const LAUNCHCTL = `#!/bin/sh
read state < "$HOME/state"
case "$1 $state" in
  'print running') echo 'pid = 42' ;;
  'kill running') state=draining ;;
  'print draining') echo 'pid = 42'; state=stopped ;;
  'print stopped') echo 'state = not running' ;;
  bootout*) state="unloaded while $state" ;;
  *) exit 1 ;;
esac
echo "$state" > "$HOME/state"
`;

test('a launchd agent is unloaded only after its node has drained', { skip: noUnix }, async (t) => {
  const { home } = new TestBed(t);
  writeFileSync(join(home, 'launchctl'), LAUNCHCTL, { mode: 0o755 });
  writeFileSync(join(home, 'state'), 'running\n');
  const manager = launchd({ HOME: home, PATH: home });
  manager.save({ command: ['skein'], environment: {} });
  await manager.remove();
  assert.equal(readFileSync(join(home, 'state'), 'utf8'), 'unloaded while stopped\n');
});

test(
  'replaces a versioned Homebrew path with the stable symlink that points to it',
  { skip: noUnix },
  (t) => {
    const { home } = new TestBed(t);
    const binOf = (version: string): string => join(home, 'Cellar/node@24', version, 'bin');
    for (const dir of [binOf('24.1.0'), binOf('24.2.0_1'), join(home, 'opt')])
      mkdirSync(dir, { recursive: true });
    symlinkSync('../Cellar/node@24/24.2.0_1', join(home, 'opt/node@24'));
    assert.equal(stablePath(binOf('24.2.0_1')), join(home, 'opt/node@24/bin'));
    assert.equal(stablePath(binOf('24.1.0')), binOf('24.1.0'));
  },
);

const noAnalyze =
  skip || (spawnSync('systemd-analyze', ['--version']).status !== 0 && 'needs systemd-analyze');

/** Returns the unit that an install writes over `installed`. */
async function unitOf(
  home: string,
  flags: Parameters<typeof planService>[1],
  installed = '',
  isSystem = true,
): Promise<string> {
  const plan = await planService({ env: { HOME: home }, cwd: home }, flags, isSystem, installed);
  return systemdUnit(plan, '');
}

test(
  '`service install --isolate` passes the options and grants the capabilities',
  { skip },
  async (t) => {
    const bed = new TestBed(t);
    const install = ['service', 'install', '--system', '--print'];
    const { stdout } = await bed.run([...install, '--isolate']);
    assert.match(
      stdout,
      / up --module-user skein-module --enforce-limits --no-local-trust --scratch-dir \/var\/lib\/skein-scratch --data-dir /,
    );
    assert.match(
      stdout,
      /^Delegate=yes$[^]*^AmbientCapabilities=CAP_SETUID[^]*^StateDirectory=skein-scratch$/m,
    );
    assert.match(stdout, /^NotifyAccess=main$/m);
    const plain = await bed.run([...install, '--no-isolate']);
    assert.match(plain.stdout, /^Delegate=yes$/m);
    assert.doesNotMatch(plain.stdout, /Capabilities|module-user/);
    for (const [flags, error] of [
      [['--no-isolate', '--module-user', 'job'], /--module-user requires --isolate/],
      [['--isolate', '--module-user', 'a b'], /must be the name or ID of a user/],
    ] as const) {
      const refused = await bed.run([...install, ...flags]);
      assert.equal(refused.code, 2);
      assert.match(refused.stderr, error);
    }
    assert.deepEqual(readdirSync(bed.home), []);
  },
);

test('a reinstall keeps the isolation and its user until `--no-isolate`', { skip }, async (t) => {
  const { home } = new TestBed(t);
  const isolated = await unitOf(home, { isolate: true, moduleUser: 'job' });
  assert.match(isolated, /--module-user job /);
  assert.equal(await unitOf(home, {}, isolated), isolated);
  assert.equal(await unitOf(home, { isolate: true }, isolated), isolated);
  assert.match(await unitOf(home, { moduleUser: 'other' }, isolated), /--module-user other /);
  assert.equal(await unitOf(home, { isolate: false }, isolated), await unitOf(home, {}));
});

test('systemd-analyze accepts the units [full]', { skip: noAnalyze }, async (t) => {
  const { home } = new TestBed(t);
  const units = {
    'user.service': await unitOf(home, {}, '', false),
    'system.service': await unitOf(home, {}),
    'isolated.service': await unitOf(home, { isolate: true }),
  };
  const files = Object.entries(units).map(([name, text]) => {
    writeFileSync(join(home, name), text);
    return join(home, name);
  });
  const { status, stderr } = spawnSync('systemd-analyze', ['verify', ...files], {
    encoding: 'utf8',
  });
  // It only warns about an invalid setting, and may warn about other units of the host.
  assert.deepEqual([status, stderr.split('\n').filter((text) => text.includes(home))], [0, []]);
});
