/** Runs `invite`, `join` and `doctor` of the built program on separate hosts (network namespaces). */
import assert from 'node:assert/strict';
import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import test from 'node:test';
import { lanProblem, makeLan, type LanHost } from '../../sim/hosts/lan.ts';
import { run } from '../../sim/hosts/shell.ts';
import type { Check } from '../../src/cli/doctor/check.ts';
import { until } from '../e2e/support/until.ts';
import { TEST_MS_MAX } from '../support/time-limits.ts';

const skip = lanProblem();
const program = resolve(import.meta.dirname, '../../dist/node.js');
/** An address on the test's LAN that no host has. */
const VACANT = '10.77.0.99';

interface Started {
  readonly child: ChildProcessWithoutNullStreams;
  readonly done: Promise<{ readonly code: number; readonly stdout: string; readonly text: string }>;
  text(): string;
}

/** A user with an empty home directory on one host. */
class User {
  readonly home = mkdtempSync(join(tmpdir(), 'skein-join-'));
  readonly host: LanHost;

  constructor(host: LanHost) {
    this.host = host;
  }

  start(argv: readonly string[], env: Record<string, string> = {}, input = ''): Started {
    const [command = '', ...prefix] = this.host.prefix;
    const DOCKER_HOST = `unix://${join(this.home, 'no-engine.sock')}`;
    const child = spawn(command, [...prefix, process.execPath, program, ...argv], {
      cwd: this.home,
      env: { PATH: process.env['PATH'], HOME: this.home, DOCKER_HOST, ...env },
    });
    let stdout = '';
    let stderr = '';
    child.stdout.on('data', (bytes: Buffer) => (stdout += bytes.toString()));
    child.stderr.on('data', (bytes: Buffer) => (stderr += bytes.toString()));
    child.stdin.end(input);
    const text = (): string => stdout + stderr;
    const done = once(child, 'close').then(([code]) => ({
      code: code as number,
      stdout,
      text: text(),
    }));
    return { child, done, text };
  }

  skein(...argv: string[]): Started['done'] {
    return this.start(argv).done;
  }

  async up(...argv: string[]): Promise<Started> {
    const node = this.start(argv);
    await until('the node has started', () => node.text().includes('node-started') || undefined);
    return node;
  }

  /** Returns the exit code, all checks, and the failed ones as `check` or `check:cause`. */
  async doctor(argv: readonly string[] = [], env: Record<string, string> = {}) {
    const { code, stdout } = await this.start(['doctor', '-o', 'json', ...argv], env).done;
    const { checks } = JSON.parse(stdout) as { checks: Check[] };
    const failures = checks.filter(({ status }) => status === 'fail');
    const failed = failures.map(({ check, cause }) => (cause ? `${check}:${cause}` : check));
    assert.equal(code, failed.length === 0 ? 0 : 1);
    return { checks, failed, advice: failures[0]?.advice ?? '' };
  }

  shell(command: string, input = ''): void {
    run('nsenter', [...this.host.prefix.slice(1), 'sh', '-c', command], input);
  }

  firewall(rule: string): void {
    const chain = `type filter hook input priority 0; ${rule};`;
    this.shell('nft -f -', `flush ruleset\ntable inet filter { chain input { ${chain} }\n}\n`);
  }
}

test(
  'a host joins the cluster, and `skein doctor` diagnoses connection problems',
  { skip, timeout: TEST_MS_MAX },
  async (t) => {
    const lan = makeLan(2);
    const [a, b] = [new User(lan.host(0)), new User(lan.host(1))];
    t.after(() => {
      lan.end();
      for (const { home } of [a, b]) rmSync(home, { recursive: true, force: true, maxRetries: 5 });
    });
    const first = await a.up(
      '--name',
      'anser',
      '--cluster-name',
      'birds',
      '--profile',
      'wired',
      '--http-host',
      '0.0.0.0',
    );
    const { stdout: invitation } = await a.skein('invite');
    assert.match(invitation, /^skein join [\w-]+\n$/);
    const joinArgs = invitation.trim().split(' ').slice(1);
    const peer = ['--peer', a.host.address];

    await t.test(
      'a blocked port is diagnosed from another host, and the printed command opens it',
      async () => {
        a.firewall('tcp dport 9000 drop');
        const [joined, there] = await Promise.all([
          // With mDNS, the inviter would connect to this host instead.
          b.start(joinArgs, { SKEIN_NO_MDNS: '1' }).done,
          b.doctor(peer),
        ]);
        assert.equal(joined.code, 3);
        assert.match(joined.text, /blocked port/);
        assert.equal(existsSync(join(b.home, '.config')), false);
        assert.deepEqual(there.failed, ['dial:blocked']);
        assert.match(there.advice, /sudo ufw allow 9000\/tcp/);
        a.firewall('tcp dport 9000 reject with icmpx admin-prohibited');
        assert.deepEqual((await b.doctor(peer)).failed, ['dial:blocked']);
        // All later steps depend on this command.
        a.shell(/sudo (nft .*)/.exec(there.advice)![1]!);
      },
    );

    await t.test(
      'a failed join reports whether the address or the cluster key is wrong',
      async () => {
        const addresses = [
          VACANT,
          `${a.host.address}:9001`,
          `${a.host.address}:8080`,
          a.host.address,
        ];
        const { failed } = await b.doctor(
          addresses.flatMap((address) => ['--peer', address]),
          { SKEIN_KEY: randomBytes(32).toString('base64url') },
        );
        assert.deepEqual(failed, ['dial:no-host', 'dial:refused', 'dial:other-program', 'key:key']);
      },
    );

    await t.test(
      'a running node reports an unreachable bootstrap address, and joins for good',
      async () => {
        const alone = await b.up('--name', 'branta', '--bootstrap', `${a.host.address}:9001`);
        writeFileSync(join(b.home, 'p.yaml'), 'name: earlier\nmodules: { m: { run: "true" } }\n');
        assert.equal((await b.skein('run', 'p.yaml')).code, 0);
        await until(
          'the warning',
          () => alone.text().includes('bootstrap-unreachable') || undefined,
        );
        const { checks } = await b.doctor([], {});
        assert.match(checks.find(({ check }) => check === 'bootstrap')?.detail ?? '', /:9001/);
        assert.ok(
          checks.some(({ advice }) => advice?.includes(`answers at ${a.host.address}:9000`)),
        );
        const addresses = `${a.host.address}:9001,${a.host.address}`;
        const joined = await b.start(['join', '--bootstrap', addresses], {}, invitation).done;
        assert.equal(joined.code, 0, joined.text);
        assert.match(joined.text, /branta has joined the cluster "birds"/);
        assert.equal(statSync(join(b.home, '.config/skein/cluster.key')).mode & 0o777, 0o600);
        assert.match((await b.skein('config', 'view')).stdout, /^profile +wired$/m);
        alone.child.kill('SIGTERM');
        await alone.done;
        // Without mDNS, only the saved address can lead to the cluster.
        await b.skein('config', 'set', 'no-mdns', 'true');
        await b.up();
        await until(
          'the earlier run is in the cluster',
          async () => (await a.skein('runs', 'list')).stdout.includes('earlier') || undefined,
        );
      },
    );

    await t.test('`skein doctor` measures a network link without joining the cluster', async () => {
      const { checks, failed } = await b.doctor([], { SKEIN_NO_MDNS: '0' });
      assert.deepEqual(failed, []);
      const link = checks.filter((check) => check.peer === `${a.host.address}:9000`);
      assert.deepEqual(
        link.map(({ check }) => check),
        ['dial', 'key', 'cluster-name', 'versions', 'round-trip', 'bandwidth', 'clock'],
      );
      for (const { detail } of link.slice(-3)) assert.match(detail, /\d/);
      assert.match(checks.find(({ check }) => check === 'mdns')!.detail, /found /);
      assert.equal(
        (await a.skein('node', 'list', '-o', 'name')).stdout.trim().split('\n').length,
        2,
      );
      assert.doesNotMatch(first.text(), /hello-invalid|frame-dropped|version-mismatch/);
    });
  },
);

test(
  'a node that finds a cluster with mDNS asks for an invitation, and brings its secrets along',
  { skip, timeout: TEST_MS_MAX },
  async (t) => {
    const lan = makeLan(2);
    const [a, b] = [new User(lan.host(0)), new User(lan.host(1))];
    t.after(() => {
      lan.end();
      for (const { home } of [a, b]) rmSync(home, { recursive: true, force: true, maxRetries: 5 });
    });
    await a.up('--name', 'anser');
    const alone = await b.up('--name', 'branta');
    await until('the request', () =>
      /To add it to this cluster, .* To join its cluster instead/.test(alone.text()),
    );
    assert.equal((await b.start(['secret', 'set', 'PASSWORD'], {}, 'hunter22').done).code, 0);
    const joined = await b.start(['join'], {}, (await a.skein('invite')).stdout).done;
    assert.match(joined.text, /branta has joined/);
    await until('the secret', async () =>
      (await a.skein('secret', 'list')).stdout.includes('PASSWORD'),
    );
  },
);
