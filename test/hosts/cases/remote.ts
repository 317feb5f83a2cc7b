/** Nodes that accept no inbound connections, and nodes behind nginx. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { attempt, run } from '../../../sim/hosts/shell.ts';
import { script, type TestNode } from '../../e2e/support/test-node.ts';
import { until } from '../../e2e/support/until.ts';
import { firewall, skein } from '../support/commands.ts';
import { connected } from '../support/connections.ts';
import type { HostCase, World } from '../support/world.ts';

const MIB = 1024 * 1024;
/** This exceeds the interval of the nodes' pings. */
const IDLE_TIMEOUT_S = 7;

/** Copies a new file between two nodes, and prints how long that took. */
async function transfer(world: World, from: TestNode, to: TestNode, how: string): Promise<void> {
  const [bytes, file] = [randomBytes(32 * MIB), join(world.cluster.root, 'file')];
  writeFileSync(file, bytes);
  const cid = await skein(world, from, 'blob', 'put', file);
  const copy = join(world.cluster.root, cid);
  const startedAt = performance.now();
  await skein(world, to, 'blob', 'get', cid, '--out', copy);
  process.stdout.write(`32 MiB ${how}: ${Math.round(performance.now() - startedAt)} ms\n`);
  assert.ok(bytes.equals(readFileSync(copy)));
}

/** Passes an artifact between two nodes, and reads the first node's log at the second. */
async function exchange(world: World, from: TestNode, to: TestNode): Promise<void> {
  const { cluster } = world;
  const modules = {
    make: {
      run: 'head -c 5000000 /dev/urandom > out; echo made-it',
      outputs: { out: 'out' },
      requires: { labels: [from.name] },
    },
    take: {
      run: 'test "$(wc -c < "$IN")" = 5000000',
      needs: ['make'],
      inputs: { IN: '${{ needs.make.outputs.out }}' },
      requires: { labels: [to.name] },
    },
  };
  const runId = await cluster.submit(to, { ledger: cluster.ledger, modules });
  assert.equal((await cluster.final(runId, to)).phase, 'succeeded');
  assert.match(await skein(world, to, 'logs', runId, 'make'), /made-it/);
}

const noInbound: HostCase = {
  name: 'no-inbound',
  what: 'two nodes accept no inbound connections: they exchange files and logs through a third, and one of them leads',
  hosts: 3,
  size: 0,
  async body(world) {
    const { cluster, lan } = world;
    const launch = (name: string): Promise<TestNode> =>
      cluster.launch(name, {
        args: ['--no-mdns', '--label', name, '--bootstrap', lan.host(0).address],
      });
    firewall(world, 1);
    firewall(world, 2);
    const b = await launch('n1');
    await until('n1 leads', () => b.event('leader-elected'));
    await exchange(world, b, b);
    let [a, c] = [await launch('n0'), await launch('n2')];
    await cluster.ready();
    assert.equal((await cluster.leader()).name, 'n1');
    await connected(b, c, 'relay');
    await connected(c, a, 'tcp');
    await transfer(world, b, c, 'relayed');
    await transfer(world, a, c, 'direct');
    await exchange(world, b, c);

    await cluster.kill(a, c);
    [a, c] = [await launch('n0'), await launch('n2')];
    await cluster.ready();
    await connected(c, b, 'relay');
    await exchange(world, c, b);
  },
};

/** Starts nginx on the first host with the manual's configuration. Returns the certificate's path. */
function startNginx({ cluster, lan }: World): {
  certificate: string;
  control(signal: string): void;
} {
  const directory = join(cluster.root, 'nginx');
  const { address, prefix } = lan.host(0);
  mkdirSync(directory);
  const certificate = join(directory, 'cert.pem');
  const request = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=proxy -addext subjectAltName=IP:${address}`;
  run('openssl', [
    ...request.split(' '),
    '-keyout',
    join(directory, 'key.pem'),
    '-out',
    certificate,
  ]);
  const manual = readFileSync(new URL('../../../docs/cluster/remote-machines.md', import.meta.url));
  const server = /^server \{[^`]+/m
    .exec(manual.toString())![0]
    .replaceAll('/etc/ssl/skein', directory)
    .replace('60s', `${IDLE_TIMEOUT_S}s`);
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi']
    .map((kind) => `${kind}_temp_path ${directory}/${kind};`)
    .join(' ');
  const config = join(directory, 'nginx.conf');
  writeFileSync(
    config,
    `daemon off; user root; pid ${directory}/pid; worker_shutdown_timeout 1s; events {}
     http { access_log off; ${paths} ${server} }`,
  );
  const child = spawn(prefix[0]!, [...prefix.slice(1), 'nginx', '-p', directory, '-c', config], {
    stdio: 'ignore',
  });
  return { certificate, control: (signal) => void child.kill(signal as NodeJS.Signals) };
}

const behindNginx: HostCase = {
  name: 'behind-nginx',
  what: 'two nodes join through nginx with TLS and a path, and survive its idle timeout and a reload',
  hosts: 3,
  size: 0,
  impossible: () =>
    attempt('nginx', ['-v']).code !== 0 || attempt('openssl', ['version']).code !== 0
      ? 'nginx or openssl is not installed'
      : false,
  async body(world) {
    const { cluster, lan } = world;
    firewall(world, 0, 'tcp dport 443');
    firewall(world, 1);
    firewall(world, 2);
    const url = `wss://${lan.host(0).address}/cluster/a`;
    const nginx = startNginx(world);
    const env = { NODE_EXTRA_CA_CERTS: nginx.certificate };
    const remote = (variables: readonly string[], ...args: string[]): string => {
      const home = `XDG_CONFIG_HOME=${join(cluster.root, 'remote')}`;
      const engine = `DOCKER_HOST=unix://${join(cluster.root, 'no-engine.sock')}`;
      const own = [home, home.replace('CONFIG', 'DATA'), engine];
      const command = ['env', ...own, ...variables, process.execPath];
      return JSON.stringify(
        attempt('nsenter', [...lan.host(1).prefix.slice(1), ...command, script, ...args]),
      );
    };
    try {
      const a = await cluster.launch('n0', {
        args: ['--no-mdns', '--transport', 'websocket', '--announce', url],
      });
      await until('n0 leads', () => a.event('leader-elected'));
      const invitation = (await skein(world, a, 'invite')).split(' ').at(-1)!;
      const trust = [`NODE_EXTRA_CA_CERTS=${nginx.certificate}`];
      assert.match(remote([], 'join', invitation), /certificate of .* is not trusted/);
      assert.match(remote(trust, 'join', invitation, '--bootstrap', `${url}x`), /did not open a/);
      assert.match(remote(trust, 'join', invitation), /Reached the cluster .* at wss:.*cluster\/a/);
      assert.match(remote(trust, 'doctor', '--peer', url), /the handshake succeeded/);

      const launch = (name: string): Promise<TestNode> =>
        cluster.launch(name, { args: ['--no-mdns', '--label', name, '--bootstrap', url], env });
      const [b, c] = [await launch('n1'), await launch('n2')];
      await cluster.ready();
      await connected(b, a, 'websocket');
      await connected(b, c, 'relay');
      assert.match(await skein(world, b, 'node', 'list', '-o', 'wide'), /n0 .* websocket /);
      await transfer(world, a, b, 'through nginx');

      const sockets = (): string =>
        run('nsenter', [
          ...lan.host(1).prefix.slice(1),
          'ss',
          '-Htn',
          'state',
          'established',
          'dport',
          '443',
        ])
          .trim()
          .split(/\s+/)
          .filter((field) => field.includes(':'))
          .join();
      const before = sockets();
      assert.notEqual(before, '');
      await sleep((IDLE_TIMEOUT_S + 1) * 1000);
      assert.equal(sockets(), before);

      nginx.control('SIGHUP');
      await until('the old connection is replaced', () => ![before, ''].includes(sockets()));
      await cluster.ready();
      await exchange(world, b, c);
    } finally {
      nginx.control('SIGTERM');
    }
  },
};

export const remoteCases: readonly HostCase[] = [noInbound, behindNginx];
