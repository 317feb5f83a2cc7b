/**
 * A cluster of real nodes on this machine. Its processes and its temporary directory are removed by
 * `end`.
 */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { nodeOfMember } from '../../../src/core/lib/ids.ts';
import type { StatusJson } from '../../../src/http/views/cluster.ts';
import type { AcceptedJson, RunJson } from '../../../src/http/views/runs.ts';
import { freePort } from './ports.ts';
import type { Work } from './pipelines.ts';
import { MARK, markedProcesses } from './processes.ts';
import { programsWithoutTools } from './programs.ts';
import { plainEnvironment } from '../../support/environment.ts';
import { storedLog } from './stored-log.ts';
import { TestNode } from './test-node.ts';
import { PATIENCE_MS, until } from './until.ts';

/**
 * The time within which all module processes must be gone once their killed node has exited. The
 * protocol allows one second on an idle machine (see src/runtime/fencing/DESIGN.md). Overlapping
 * executions are checked separately.
 */
const ORPHANS_MS = 5000;
/** The longest time between two ticks of a node, in the profiles `test` and `default`. */
const TICK_MS_MAX = 500;

/** How to start a node on its own host instead of on the loopback interface. */
export interface Place {
  /** The command that wraps the node's command line. */
  readonly prefix: readonly string[];
  /** The options with which the node finds its peers. */
  readonly args: readonly string[];
}

export interface ClusterOptions {
  /** @default all nodes use the loopback interface and bootstrap addresses, without mDNS */
  readonly place?: (name: string) => Place;
  /** @default test */
  readonly profile?: 'default' | 'wifi' | 'test';
  /** @default 2 */
  readonly slots?: number;
  /**
   * The `dist/node.js` that nodes run unless `launch` names another.
   * @default this checkout's build
   */
  readonly program?: string;
  /** Further environment variables of every node. */
  readonly env?: Readonly<Record<string, string>>;
}

/**
 * For scenarios that kill a majority and expect its runs to continue once it is back. On a busy
 * machine a restart outlasts the takeover delay, and a minority that takes over holds those runs.
 */
export const WAIT_FOR_QUORUM = { SKEIN_TAKEOVER: 'never' } as const;

export interface LaunchOptions {
  /** A command that runs the node, in addition to that of its place. */
  readonly prefix?: readonly string[];
  readonly args?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** @default all other nodes */
  readonly bootstrap?: readonly string[];
  /** @default the cluster's program */
  readonly program?: string;
}

/**
 * A status lists the voters while their change is still in progress, and a node works before it has
 * the log. If the leader is killed at that time, the others rightly wait for it.
 */
function hasStoredMembership(node: TestNode, status: StatusJson, isPair: boolean): boolean {
  const isVoter = status.voters.some(({ nodeId }) => nodeId === status.node.nodeId);
  if (node.isOtherBuild || !(isVoter || (isPair && node.mayVote))) return true;
  if (status.node.phase !== 'member') return false;
  const { config } = storedLog(node.dataDir);
  return (
    config?.outgoing.length === 0 &&
    config.voters.length === status.voters.length &&
    [...config.voters, ...config.standbys].some((one) => nodeOfMember(one) === status.node.nodeId)
  );
}

export class Cluster {
  readonly root = mkdtempSync(join(tmpdir(), 'skein-e2e-'));
  /** A marker in the environment of every process that this cluster starts. */
  readonly mark: string = randomUUID();
  readonly ledger = join(this.root, 'ledger.txt');
  /** The accepted runs and the phase in which each must end. */
  readonly accepted = new Map<string, RunJson['phase']>();
  readonly #options: ClusterOptions;
  readonly #nodes = new Map<string, TestNode>();
  readonly #past: TestNode[] = [];
  readonly #ports = new Map<string, number>();
  #starts = 0;

  constructor(options: ClusterOptions = {}) {
    this.#options = options;
    mkdirSync(join(this.root, 'config'));
  }

  /** Starts nodes `n0`, `n1`, … and waits until they agree on a leader. */
  async start(size: number): Promise<void> {
    const names = Array.from({ length: size }, (_, position) => `n${position}`);
    if (this.#options.place !== undefined) {
      for (const name of names) await this.launch(name);
      await this.ready();
      return;
    }
    for (const name of names) await this.port(name);
    const [first = '', ...others] = names;
    await this.launch(first, { bootstrap: [] });
    await until('the first node', () => this.node(first).event('leader-elected'));
    for (const name of others) await this.launch(name);
    await this.ready();
  }

  // ── Nodes ──────────────────────────────────────────────────────────────────────────────────────────────────────

  /** Returns the node's peer port, which stays the same across restarts. */
  async port(name: string): Promise<number> {
    const known = this.#ports.get(name);
    if (known !== undefined) return known;
    const port = await freePort();
    this.#ports.set(name, port);
    return port;
  }

  dataDir(name: string): string {
    return join(this.root, 'data', 'skein', name.replace(/^n/, ''));
  }

  /** Creates an empty directory, so that scenarios on a shared cluster keep their files apart. */
  newDirectory(): string {
    return mkdtempSync(join(this.root, 'files-'));
  }

  /** The number of CPU slots of each node. */
  get slots(): number {
    return this.#options.slots ?? 2;
  }

  /** The environment variables with which the CLI finds these nodes. */
  get env(): Record<string, string> {
    return { XDG_CONFIG_HOME: join(this.root, 'config'), XDG_DATA_HOME: join(this.root, 'data') };
  }

  /** Starts a node, or restarts it on its existing data directory. */
  async launch(name: string, options: LaunchOptions = {}): Promise<TestNode> {
    const { prefix, args } =
      this.#options.place?.(name) ?? (await this.#beside(name, options.bootstrap));
    const { profile = 'test' } = this.#options;
    const own = [
      '--name',
      name,
      '--data-dir',
      this.dataDir(name),
      '--profile',
      profile,
      '--slots',
      String(this.slots),
    ];
    this.#starts += 1;
    const mark = `${this.mark}/${name}.${this.#starts}`;
    const before = this.#nodes.get(name);
    assert.ok(before?.alive !== true, `${name} runs already`);
    if (before !== undefined) this.#past.push(before);
    const node = new TestNode({
      name,
      dataDir: this.dataDir(name),
      mark,
      program: options.program ?? this.#options.program,
      prefix: [...prefix, ...(options.prefix ?? [])],
      args: [...own, ...args, ...(options.args ?? [])],
      env: { ...this.env, ...this.#toolsOf(name), ...this.#options.env, ...options.env },
    });
    this.#nodes.set(name, node);
    return node;
  }

  /**
   * Nodes on the loopback interface skip tool detection. Nodes on their own hosts see this
   * machine's tools, but not its container engine.
   */
  #toolsOf(name: string): Record<string, string> {
    if (this.#options.place === undefined) return { PATH: programsWithoutTools() };
    return { DOCKER_HOST: `unix://${join(this.root, `${name}-no-engine.sock`)}` };
  }

  async #beside(name: string, addresses: readonly string[] | undefined): Promise<Place> {
    const port = await this.port(name);
    const others = [...this.#ports]
      .filter(([other]) => other !== name)
      .map(([, other]) => `127.0.0.1:${other}`);
    const bootstrap = (addresses ?? others).flatMap((address) => ['--bootstrap', address]);
    return {
      prefix: [],
      args: ['--p2p-port', String(port), '--http-port', '0', '--no-mdns', ...bootstrap],
    };
  }

  node(name: string): TestNode {
    const node = this.#nodes.get(name);
    assert.ok(node !== undefined, `no node ${name}`);
    return node;
  }

  get alive(): TestNode[] {
    return [...this.#nodes.values()].filter((node) => node.alive);
  }

  others(...nodes: readonly TestNode[]): TestNode[] {
    return this.alive.filter((node) => !nodes.includes(node));
  }

  /**
   * Waits until the nodes belong to one cell, follow one leader and have the expected number of
   * voters. Those voters, and the standby of a pair, then have that membership on their disks.
   */
  async ready(
    nodes = this.alive,
    voters = nodes.length < 3 ? 1 : nodes.length < 5 ? 3 : 5,
  ): Promise<StatusJson> {
    return until(`${nodes.length} nodes in one cell with ${voters} voters`, async () => {
      const statuses = await Promise.all(nodes.map((node) => node.status()));
      const [first] = statuses;
      const oneMind = statuses.every(
        (status) =>
          status.leaderId !== '' &&
          status.leaderId === first!.leaderId &&
          status.cellId === first!.cellId &&
          ['member', 'worker'].includes(status.node.phase),
      );
      const members = statuses.filter((status) => status.voters.length > 0);
      return oneMind &&
        members.length > 0 &&
        members.every(
          (status) =>
            status.voters.length === voters &&
            status.voters.every((voter) => voter.alive) &&
            status.quorum,
        ) &&
        nodes.every((node, at) => hasStoredMembership(node, statuses[at]!, nodes.length === 2))
        ? first
        : undefined;
    });
  }

  /**
   * Waits until the standby of a pair could continue with everything that was written so far. Call
   * this before the leader is killed, frozen or partitioned.
   */
  async redundant(): Promise<void> {
    await this.ready();
    // A standby continues the leader's runs only if it has seen that leader on one of its ticks.
    // No status shows this, but an overdue tick runs before the requests below are answered.
    await sleep(TICK_MS_MAX);
    const { commitIndex } = await (await this.leader()).status();
    for (const node of this.alive)
      await until(`${node.name} has a copy of everything`, async () => {
        assert.match((await node.status()).advice, /^either node can fail/);
        return storedLog(node.dataDir).lastIndex >= commitIndex;
      });
  }

  /** Waits until all of `nodes` agree on a live leader, and returns it. */
  async leader(nodes = this.alive): Promise<TestNode> {
    return until('a leader', async () => {
      const statuses = await Promise.all(nodes.map((node) => node.status()));
      const name = statuses[0]?.leader;
      const isAgreed = statuses.every((status) => status.leader === name);
      return isAgreed ? this.alive.find((node) => node.name === name) : undefined;
    });
  }

  /** Kills nodes with SIGKILL and asserts that their modules and supervisors exit soon after. */
  async kill(...nodes: readonly TestNode[]): Promise<void> {
    for (const node of nodes) node.kill('SIGKILL');
    await Promise.all(nodes.map((node) => node.exited));
    // A killed node first finishes its disk syncs. Only then can its supervisor notice.
    const exitedAt = performance.now();
    for (const node of nodes) {
      await until(
        `no process of ${node.name} is left`,
        () => markedProcesses(node.mark).length === 0,
        Math.max(0, exitedAt + ORPHANS_MS - performance.now()),
      ).catch((error: unknown) => {
        throw new Error(`${String(error)}: ${JSON.stringify(markedProcesses(node.mark))}`);
      });
    }
  }

  // ── Runs ───────────────────────────────────────────────────────────────────────────────────────────────────────

  async submit(node: TestNode, work: Work, phase: RunJson['phase'] = 'succeeded'): Promise<string> {
    // The compiler and the reducer are hundreds of files, which most test processes never need.
    const { specOf } = await import('./pipelines.ts');
    const spec = await specOf(work);
    const { status, body } = await node.ask('POST', '/api/v1/runs', { spec }, {}, PATIENCE_MS);
    assert.equal(status, 202, JSON.stringify(body));
    const { runId } = body as AcceptedJson;
    this.accepted.set(runId, phase);
    return runId;
  }

  /** Polls a run until `wanted` returns true. */
  async run(
    runId: string,
    what: string,
    wanted: (run: RunJson) => boolean,
    node = this.alive[0]!,
  ): Promise<RunJson> {
    return until(`run ${runId} ${what}`, async () => {
      const run = await node.get<RunJson>(`/api/v1/runs/${runId}`);
      return wanted(run) ? run : undefined;
    });
  }

  /** Waits until a quarter of the run's modules have succeeded and others are still claimed. */
  middle(runId: string, node?: TestNode): Promise<RunJson> {
    return this.run(
      runId,
      'in its middle',
      (run) => run.modules.succeeded * 4 >= run.modules.total && run.modules.claimed > 0,
      node,
    );
  }

  final(runId: string, node?: TestNode): Promise<RunJson> {
    return this.run(runId, 'is final', (run) => run.finishedAt !== null, node);
  }

  /** Waits for every accepted run to finish, then runs the checks in evidence.ts. */
  async check(nodes = this.alive): Promise<void> {
    for (const runId of this.accepted.keys()) await this.final(runId, nodes[0]);
    const { checkEvidence } = await import('./evidence.ts');
    await checkEvidence({ nodes, accepted: this.accepted, ledger: this.ledger });
    for (const node of nodes) assert.equal(node.errors, '', `stderr of ${node.name}`);
  }

  // ── End ────────────────────────────────────────────────────────────────────────────────────────────────────────

  /** Returns the environment for a helper process, which `end` then also stops. */
  environmentOf(name: string): Record<string, string> {
    return { ...plainEnvironment(), ...this.env, [MARK]: `${this.mark}/${name}` };
  }

  /** Returns the nodes' logs for a failure report. */
  story(): string {
    return [...this.#past, ...this.#nodes.values()].map((node) => node.story()).join('\n');
  }

  /** Stops all processes and removes the directory. Fails if any process was orphaned. */
  async end(): Promise<void> {
    for (const node of this.alive) node.kill('SIGKILL');
    await Promise.all([...this.#nodes.values()].map((node) => node.exited));
    const left = await until(
      'nothing is left',
      () => markedProcesses(this.mark).length === 0,
      ORPHANS_MS,
    ).catch(() => markedProcesses(this.mark));
    if (left !== true) for (const { pid } of left) process.kill(pid, 'SIGKILL');
    rmSync(this.root, { recursive: true, force: true, maxRetries: 5 });
    assert.equal(left, true, `orphans: ${JSON.stringify(left)}`);
  }
}
