/** Clients that name three nodes, of which the first is cut off, down behind nginx, or off. */
import assert from 'node:assert/strict';
import { execFile, type ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { LanHost } from '../../../sim/hosts/lan.ts';
import { attempt, run as shell } from '../../../sim/hosts/shell.ts';
import type { StatusJson } from '../../../src/http/views/cluster.ts';
import type { RunSummaryJson } from '../../../src/http/views/runs.ts';
import { script, spawnTied, type TestNode } from '../../e2e/support/test-node.ts';
import { until } from '../../e2e/support/until.ts';
import { skein } from '../support/commands.ts';
import type { HostCase, World } from '../support/world.ts';

const SCRIPTS = join(import.meta.dirname, '../../e2e/api/failover');
const PYTHONPATH = join(import.meta.dirname, '../../../clients/python/src');
const NODES = [0, 1, 2];
const CLIENT_HOST = 3;
const PROXY_PORT = 9000;

interface Program {
  submit(file: string): string[];
  wait(run: string): string[];
}

const cli = (...args: string[]): string[] => [process.execPath, script, ...args];
const scripted = (...command: string[]): Program => ({
  submit: (file) => [...command, 'submit', file],
  wait: (run) => [...command, 'wait', run],
});
const PROGRAMS: readonly Program[] = [
  {
    submit: (file) => cli('run', file, '--detach', '-o', 'name'),
    wait: (run) => cli('runs', 'watch', run),
  },
  scripted(process.execPath, join(SCRIPTS, 'act.ts')),
  scripted('python3', '-B', join(SCRIPTS, 'act.py')),
];

/** The fourth host, on which the clients and nginx run. */
class ClientHost {
  readonly #world: World;
  readonly #token: string;
  api: readonly string[];

  constructor(world: World, token: string) {
    this.#world = world;
    this.#token = token;
    this.api = NODES.map((at) => `http://${world.lan.host(at).address}:8080`);
  }

  start(command: readonly string[]): { child: ChildProcess; output: Promise<string> } {
    const { cluster, lan } = this.#world;
    const env = {
      ...cluster.environmentOf('client'),
      PYTHONPATH,
      XDG_CACHE_HOME: join(cluster.root, 'cache'),
      SKEIN_API: this.api.join(),
      SKEIN_HTTP_TOKEN: this.#token,
    };
    const [program = '', ...args] = [...lan.host(CLIENT_HOST).prefix, ...command];
    const running = promisify(execFile)(program, args, { env, cwd: cluster.root });
    return { child: running.child, output: running.then(({ stdout }) => stdout.trim()) };
  }

  run(command: readonly string[]): Promise<string> {
    return this.start(command).output;
  }

  /** Starts each client's wait for a run. Resolves once all are waiting, with a promise of their ends. */
  async follow(run: string): Promise<{ readonly ended: Promise<unknown> }> {
    const clients = PROGRAMS.map((program) => this.start(program.wait(run)));
    const waiting = new Set<ChildProcess>();
    for (const { child } of clients)
      for (const output of [child.stdout!, child.stderr!])
        output.on('data', () => waiting.add(child));
    await until('all clients wait', () => waiting.size === clients.length);
    return { ended: Promise.all(clients.map(({ output }) => output)) };
  }

  /** Submits a run with each client and waits for it. `node` must have each run exactly once. */
  async submitAndWait(name: string, node: TestNode): Promise<void> {
    const file = this.pipeline(name, { run: 'true' });
    const runIds = await Promise.all(
      PROGRAMS.map(async (program) => {
        const runId = await this.run(program.submit(file));
        await this.run(program.wait(runId));
        return runId;
      }),
    );
    const path = `/api/v1/runs?name=${name}&consistency=strong`;
    const { runs } = await node.get<{ runs: RunSummaryJson[] }>(path);
    assert.deepEqual(runs.map(({ runId }) => runId).toSorted(), runIds.toSorted());
  }

  /** Drops all packets from these hosts, as if they were off. */
  block(hosts: readonly LanHost[]): void {
    const addresses = hosts.map(({ address }) => address).join();
    this.#nft(
      `table ip off { chain in { type filter hook input priority 0; ip saddr { ${addresses} } drop; }; }`,
    );
  }

  unblock(): void {
    this.#nft('delete table ip off');
  }

  #nft(rules: string): void {
    const { namespace } = this.#world.lan.host(CLIENT_HOST);
    shell('ip', ['netns', 'exec', namespace, 'nft', '-f', '-'], rules);
  }

  pipeline(name: string, work: object): string {
    const file = join(this.#world.cluster.root, `${name}.json`);
    writeFileSync(file, JSON.stringify({ name, modules: { work } }));
    return file;
  }

  /** Starts a run on a node, which ends when the returned function is called. */
  async heldRun(node: TestNode): Promise<{ readonly runId: string; readonly end: () => void }> {
    const gate = join(this.#world.cluster.newDirectory(), 'gate');
    const run = `until [ -e ${gate} ]; do sleep 0.2; done`;
    const file = this.pipeline('held', { run, requires: { node: node.name } });
    const runId = await skein(this.#world, node, 'run', file, '--detach', '-o', 'name');
    return { runId, end: () => writeFileSync(gate, '') };
  }
}

async function setUp(world: World): Promise<{ host: ClientHost; nodes: TestNode[] }> {
  const { cluster } = world;
  for (const at of NODES) await cluster.launch(`n${at}`, { args: ['--http-host', '0.0.0.0'] });
  await cluster.ready();
  const nodes = NODES.map((at) => cluster.node(`n${at}`));
  const token = await skein(world, nodes[0]!, 'token', 'create', 'team', '--role', 'runner');
  return { host: new ClientHost(world, token), nodes };
}

/** Puts nginx, with its default limits, in front of each node. */
async function startNginx({ cluster, lan }: World, host: ClientHost): Promise<void> {
  const directory = join(cluster.root, 'nginx');
  mkdirSync(directory);
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (kind) => `${kind}_temp_path ${directory}/${kind};`,
  );
  const servers = host.api.map(
    (url, at) =>
      `server { listen 127.0.0.1:${PROXY_PORT + at}; location / { proxy_pass ${url}; } }`,
  );
  const config = join(directory, 'nginx.conf');
  writeFileSync(
    config,
    `daemon off; master_process off; pid ${directory}/pid; events {}
     http { access_log off; ${[...paths, ...servers].join(' ')} }`,
  );
  const [program = '', ...prefix] = lan.host(CLIENT_HOST).prefix;
  const args = [...prefix, 'nginx', '-p', directory, '-e', 'error.log', '-c', config];
  const nginx = spawnTied(program, args, process.env);
  nginx.unref();
  host.api = NODES.map((at) => `http://127.0.0.1:${PROXY_PORT + at}`);
  await until('nginx', () => host.run(cli('status')));
}

function lacking(...programs: string[]): string | false {
  const missing = programs.find((program) => attempt('which', [program]).code !== 0);
  return missing !== undefined && `${missing} is not installed`;
}

const cutOffNode: HostCase = {
  name: 'clients-cut-off',
  what: 'clients leave a node that is cut off for the majority, and use it if they reach nothing else',
  hosts: 4,
  size: 0,
  impossible: () => lacking('python3'),
  async body(world) {
    const { host, nodes } = await setUp(world);
    const [first, second, third] = nodes as [TestNode, TestNode, TestNode];
    const shared = await host.heldRun(third);
    const later = await host.heldRun(third);
    const followers = await host.follow(shared.runId);
    // This command uploads its input to the first node, and submits its run after the partition.
    const exec = host.start(cli('exec', '--stdin', '--', 'wc', '-c'));
    await new Promise((sent) => exec.child.stdin!.write(randomBytes(1_000_000), sent));

    world.cut([first], [second, third]);
    await until('the first node is cut off', async () => (await first.status()).cutOff);
    shared.end();
    await followers.ended;
    exec.child.stdin!.end();
    assert.equal(await exec.output, '1000000');
    await host.submitAndWait('majority', second);
    const status = JSON.parse(await host.run(cli('status', '-o', 'json'))) as StatusJson;
    assert.deepEqual([status.node.name, status.cutOff], [first.name, true]);

    host.block(world.homes(second, third));
    const laterFollowers = await host.follow(later.runId);
    await host.submitAndWait('minority', first);
    const own = await host.heldRun(first);
    const ownFollowers = await host.follow(own.runId);

    // The first node now has a quorum in a cell of its own, and only it knows the run.
    host.unblock();
    later.end();
    await laterFollowers.ended;
    await host.submitAndWait('majority-again', second);
    own.end();
    await ownFollowers.ended;
    await Promise.all(PROGRAMS.map((program) => host.run(program.wait(own.runId))));
    await world.heal();
  },
};

const lostNode: HostCase = {
  name: 'clients-behind-nginx',
  what: 'clients continue on the next node if nginx answers for the first, or its host is off',
  hosts: 4,
  size: 0,
  impossible: () => lacking('python3', 'nginx'),
  async body(world) {
    const { cluster } = world;
    const { host, nodes } = await setUp(world);
    const [first, second, third] = nodes as [TestNode, TestNode, TestNode];
    const direct = host.api;
    await startNginx(world, host);

    writeFileSync(join(cluster.root, 'large.bin'), randomBytes(3_000_000));
    await assert.rejects(host.run(cli('blob', 'put', 'large.bin')), {
      stderr: /A proxy at http:\/\/127\.0\.0\.1:900\d\/ limits .* 413[^]*client_max_body_size/,
    });

    const held = await host.heldRun(third);
    const followers = await host.follow(held.runId);
    await cluster.kill(first);
    held.end();
    await followers.ended;
    await host.submitAndWait('proxied', second);

    host.api = direct;
    host.block(world.homes(first));
    await host.submitAndWait('direct', second);
  },
};

export const clientCases: readonly HostCase[] = [cutOffNode, lostNode];
