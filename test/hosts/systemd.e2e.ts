/** `skein service` under a real systemd, which runs in its own namespaces. */
import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';
import { fileURLToPath } from 'node:url';
import { spawnTied } from '../e2e/support/test-node.ts';
import { until } from '../e2e/support/until.ts';
import { TEST_MS_MAX } from '../support/time-limits.ts';

const BOX = fileURLToPath(new URL('support/systemd-box.sh', import.meta.url));
const CHECKOUT = fileURLToPath(new URL('../..', import.meta.url));
const PROBE = `test -x /lib/systemd/systemd-logind && command -v dbus-daemon pgrep &&
  group=$(findmnt -nfo TARGET -t cgroup2)$(sed -n 's/^0:://p' /proc/self/cgroup)/skein-probe-$$ &&
  mkdir "$group" && rmdir "$group" &&
  bwrap --ro-bind / / --proc /proc --unshare-pid --unshare-net --unshare-cgroup true`;
const skip =
  process.getuid?.() === 0 && spawnSync('bash', ['-c', PROBE]).status === 0
    ? false
    : 'needs root, systemd, dbus, bwrap and a writable cgroup v2 hierarchy';

/** Contains every character that has a meaning in a unit's command line. */
const DATA_DIR = String.raw`/mnt/home/my 100%h "$HOME" \n`;
const ORIGINAL_DIR = '/mnt/home/original';
const PIPELINE = `name: held
modules:
  wait:
    run: |
      echo "$PATH:\${NOTIFY_SOCKET-unset}" >> ~/starts
      until [ -e ~/release ]; do sleep 0.1; done
`;

/** A host with systemd. Its directory survives a reboot. */
class Box {
  readonly directory = mkdtempSync(join(tmpdir(), 'skein-box-'));
  #off: Promise<unknown> = Promise.resolve();

  async boot(): Promise<void> {
    const env = { ...process.env, NODE: process.execPath };
    this.#off = once(spawnTied('bash', [BOX, 'boot', this.directory, CHECKOUT], env), 'exit');
    await until("the user's systemd", () => this.run('user', 'systemctl', '--user', 'show'));
  }

  async crash(): Promise<void> {
    await this.run('crash').catch(() => '');
    await this.#off;
  }

  /** Returns the output of an action of the script, and rejects if it fails. */
  run(action: 'user' | 'root' | 'crash', ...command: string[]): Promise<string> {
    return new Promise((resolve, reject) => {
      execFile('bash', [BOX, action, this.directory, ...command], (error, stdout) =>
        error === null ? resolve(stdout) : reject(new Error(`${error.message}${stdout}`)),
      );
    });
  }

  skein(...args: string[]): Promise<string> {
    return this.run('user', 'skein', ...args);
  }

  /** Returns the path of a file in the user's home directory. */
  file(name: string): string {
    return join(this.directory, 'home', name);
  }

  async pid(): Promise<number> {
    return (JSON.parse(await this.skein('service', 'status', '-o', 'json')) as { pid: number }).pid;
  }
}

test('the node runs as a systemd service', { skip, timeout: TEST_MS_MAX }, async (t) => {
  const box = new Box();
  t.after(async () => {
    await box.crash();
    rmSync(box.directory, { recursive: true, force: true });
  });
  const install = ['service', 'install', '--data-dir', DATA_DIR];
  const starts = (): string[] => readFileSync(box.file('starts'), 'utf8').trim().split('\n');
  await box.boot();
  await box.skein('config', 'set', 'profile', 'test');

  // A node in a terminal is left alone, unless it is to be replaced.
  const terminal = box.skein('up', '--data-dir', DATA_DIR);
  await until('the node in the terminal', () => box.skein('runs', 'list'));
  assert.match(await box.skein(...install), /already running.*was not started/);
  assert.match(await box.skein(...install, '--replace'), /is running in.*\n.*starts at boot/);
  assert.match(await terminal, /node-stopped/);
  const unit = '/mnt/home/.config/systemd/user/skein.service';
  await box.run('user', 'systemd-analyze', '--user', 'verify', '--recursive-errors=no', unit);

  // A run survives `kill -9`, a restart of the service and a power failure.
  writeFileSync(box.file('held.yaml'), PIPELINE);
  await box.skein('run', 'held.yaml', '--detach', '--data-dir', DATA_DIR);
  await until('the module starts', () => starts().length === 1);
  assert.match(starts()[0]!, /\/mnt\/bin:.*:unset$/);
  const pid = await box.pid();
  // The user's systemd cannot signal this process, which stands for one that sudo has started.
  const leave = `group=/sys/fs/cgroup$(sed -n s/^0:://p /proc/${pid}/cgroup)/../skein-modules/left
    mkdir $group; sleep 1000 > /dev/null 2>&1 & echo $! > $group/cgroup.procs`;
  await box.run('root', 'sh', '-ec', leave);
  await box.run('user', 'sh', '-c', `kill -9 ${pid}`);
  await until('the module starts after kill -9', () => starts().length === 2);
  await assert.rejects(box.run('root', 'pgrep', '-fx', 'sleep 1000'));
  await box.skein('stop', '--now');
  await until('the service stays stopped', async () =>
    /inactive \(dead\)/.test(await box.skein('service', 'status').catch(String)),
  );
  await box.skein(...install);
  await until('the module starts after a stop', () => starts().length === 3);
  await box.crash();
  await box.boot();
  await until('the module starts after a reboot', () => starts().length === 4);

  // A restart lets the running module finish.
  const restarted = box.run('user', 'systemctl', '--user', 'restart', 'skein');
  await until('the node drains', async () => /draining/.test(await box.skein('service', 'logs')));
  writeFileSync(box.file('release'), '');
  await restarted;
  await until('the run succeeds', () => box.skein('runs', 'wait', 'latest'));
  assert.equal(starts().length, 4);

  // A copy of an older node stays stopped.
  const show = (): Promise<string> => box.run('user', 'systemctl', '--user', 'show', 'skein');
  await box.run('user', 'systemctl', '--user', 'stop', 'skein');
  await box.run('user', 'cp', '-a', DATA_DIR, ORIGINAL_DIR);
  const original = box.skein('up', '--data-dir', ORIGINAL_DIR, '--p2p-port', '9077');
  await until('the original', () => box.skein('runs', 'list', '--data-dir', ORIGINAL_DIR));
  await box.skein('config', 'set', 'bootstrap', '127.0.0.1:9077');
  await box.run('user', 'systemctl', '--user', 'start', 'skein').catch(() => '');
  await until('the copy stays stopped', async () => /^ActiveState=failed$/m.test(await show()));
  assert.match(await show(), /^NRestarts=0$[^]*^ExecMainStatus=78$/m);
  await box.skein('stop', '--now', '--data-dir', ORIGINAL_DIR);
  await original;

  // Without the flag, the service would become another node in the default directory.
  await assert.rejects(box.skein('service', 'install'), /uses another data directory/);

  await box.skein('service', 'uninstall');
  assert.ok(!existsSync(box.file('.config/systemd/user/skein.service')));
  assert.match(await box.skein('stop'), /No node is running/);

  // In a shared home directory, another host has directory 0 and a unit that names it.
  const first = '/mnt/home/.local/share/skein/0';
  const share = `mkdir -p ${first} && echo '{"name":"branta"}' > ${first}/node.host &&
    skein service install --print --data-dir ${first} > ${unit}`;
  await box.run('user', 'sh', '-c', share);
  const proxy = String.raw`https_proxy=http://me:hush%40"$a\n@127.0.0.1:1`;
  const output = await box.run('user', 'env', proxy, 'skein', 'service', 'install');
  assert.match(output, /share it: .*branta.*\n.*running in .*skein\/1/);
  const environment = await box.run('user', 'cat', `/proc/${await box.pid()}/environ`);
  assert.ok(environment.split('\0').includes(proxy));
  assert.doesNotMatch(await box.run('user', 'systemctl', '--user', 'show', 'skein'), /hush/);
  assert.equal(await box.run('user', 'stat', '-c%a', `${unit}.env`), '600\n');
  assert.match(await box.skein('service', 'uninstall'), /other hosts still use/);
  await box.run('user', 'systemctl', '--user', 'start', 'skein');
  assert.match(await box.skein('stop'), /No node is running/);

  // A system service runs as the user who ran sudo, so it is the same node.
  await assert.rejects(box.skein(...install, '--system'), /Only root/);
  await box.run('root', 'env', 'SUDO_USER=tester', 'skein', ...install);
  assert.match(await box.run('root', 'ps', '-o', 'user=', `${await box.pid()}`), /tester/);
  await until('the run is still there', () => box.skein('runs', 'wait', 'latest'));
  await box.run('root', 'skein', 'service', 'uninstall');
  await assert.rejects(box.skein('service', 'status'), /not installed/);
});
