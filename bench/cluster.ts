/** Runs a benchmark cluster on loopback, with one process per node and fsync enabled. */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { ClusterStatus } from '../src/runtime/api.ts';
import type { ProgramCommand, ProgramInit } from './node-program.ts';

const program = fileURLToPath(new URL('./node-program.ts', import.meta.url));
const READY_MS = 60_000;

type CommandBody = ProgramCommand extends infer C
  ? C extends { id: number }
    ? Omit<C, 'id'>
    : never
  : never;

interface Started {
  readonly addresses: string[];
  readonly httpUrl: string;
  readonly nodeId: string;
}

/** A process that loads the node's program, and then waits for its `ProgramInit`. */
interface Program {
  readonly child: ChildProcess;
  /** Resolves once the program is loaded, or the process has exited. */
  readonly loaded: Promise<unknown>;
}

function loadProgram(root: string, library?: URL): Program {
  const child = fork(program, library === undefined ? [] : [library.href], {
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
    // Share a compile cache between nodes. Compiling the sources takes most of a node's startup
    // time, and the failover benchmark restarts a node in every round.
    env: { NODE_COMPILE_CACHE: join(root, 'compiled'), ...process.env },
  });
  return { child, loaded: Promise.race([once(child, 'message'), once(child, 'exit')]) };
}

export class BenchNode {
  readonly init: ProgramInit;
  readonly started: Promise<Started>;
  readonly #child: ChildProcess;
  readonly #waiting = new Map<
    number,
    { resolve: (value: unknown) => void; reject: (error: Error) => void }
  >();
  #id = 0;

  constructor(init: ProgramInit, { child } = loadProgram(dirname(init.dataDir))) {
    this.init = init;
    this.#child = child;
    child.send(init);
    this.started = new Promise((resolve, reject) =>
      this.#waiting.set(0, { resolve: resolve as (value: unknown) => void, reject }),
    );
    this.#child.on('message', (message: { id: number; value?: unknown; error?: string }) => {
      const waiting = this.#waiting.get(message.id);
      this.#waiting.delete(message.id);
      if (message.error === undefined) waiting?.resolve(message.value);
      else waiting?.reject(new Error(message.error));
    });
    this.#child.on('exit', () => {
      for (const { reject } of this.#waiting.values())
        reject(new Error(`node ${init.name} exited`));
      this.#waiting.clear();
    });
  }

  get pid(): number {
    return this.#child.pid!;
  }

  request<T>(command: CommandBody): Promise<T> {
    const id = ++this.#id;
    return new Promise<T>((resolve, reject) => {
      this.#waiting.set(id, { resolve: resolve as (value: unknown) => void, reject });
      this.started.then(() => this.#child.send({ ...command, id }), reject);
    });
  }

  kill(signal: NodeJS.Signals): Promise<void> {
    const gone =
      signal === 'SIGKILL' && this.#child.exitCode === null && this.#child.signalCode === null
        ? new Promise<void>((resolve) => this.#child.once('exit', () => resolve()))
        : Promise.resolve();
    this.#child.kill(signal);
    return gone;
  }
}

export class BenchCluster {
  readonly root = mkdtempSync(join(tmpdir(), 'skein-bench-'));
  nodes: BenchNode[] = [];
  readonly #library: URL | undefined;
  #spare: Program | undefined;

  /** @param library The `dist/index.js` of a build, which the nodes use instead of the sources. */
  constructor(library?: URL) {
    this.#library = library;
  }

  /**
   * @param slots The slots of each node, or one number for a cluster of three.
   * @param labels The labels of each node.
   */
  async start(
    slots: number | readonly number[],
    labels: readonly Readonly<Record<string, string>>[] = [],
  ): Promise<void> {
    const [own = 1, ...others] = typeof slots === 'number' ? [slots, slots, slots] : slots;
    const first = this.#launch('a', [], own, labels[0]);
    const address = await addressOf(first);
    this.nodes = [
      first,
      ...others.map((each, position) =>
        this.#launch('bcdefg'[position]!, [address], each, labels[position + 1]),
      ),
    ];
    await this.ready();
  }

  #launch(
    name: string,
    bootstrap: readonly string[],
    slots: number,
    labels: Readonly<Record<string, string>> = {},
    loading = loadProgram(this.root, this.#library),
  ): BenchNode {
    const [dataDir, keyFile] = [join(this.root, name), join(this.root, 'cluster.key')];
    return new BenchNode({ name, labels, dataDir, bootstrap, slots, keyFile }, loading);
  }

  /** Loads the program for the next `restart`, which saves most of that restart's time. */
  async preload(): Promise<void> {
    await (this.#spare ??= loadProgram(this.root, this.#library)).loaded;
  }

  /** Waits until the cluster has all its voters and every node follows the same leader. */
  async ready(): Promise<void> {
    const deadline = performance.now() + READY_MS;
    for (;;) {
      const statuses = await Promise.all(
        this.nodes.map((node) =>
          node.started.then(() => node.request<ClusterStatus>({ op: 'status' })),
        ),
      );
      const voters = this.nodes.length < 3 ? 1 : this.nodes.length < 5 ? 3 : 5;
      if (
        statuses.every(
          (status) =>
            status.voters.length === voters &&
            status.quorum &&
            status.node.phase === 'member' &&
            status.leaderId === statuses[0]!.leaderId,
        )
      )
        return;
      if (performance.now() > deadline)
        throw new Error(
          `the cluster is not ready: ${statuses.map((status) => `${status.node.name} ${status.node.phase} ${status.voters.length}`).join(', ')}`,
        );
      await sleep(50);
    }
  }

  async leader(): Promise<BenchNode> {
    const statuses = await Promise.all(
      this.nodes.map((node) => node.request<ClusterStatus>({ op: 'status' })),
    );
    const leading = statuses.findIndex((status) => status.leaderId === status.node.nodeId);
    if (leading === -1) throw new Error('the cluster has no leader');
    return this.nodes[leading]!;
  }

  async follower(): Promise<BenchNode> {
    const leader = await this.leader();
    return this.nodes.find((node) => node !== leader)!;
  }

  /** Restarts a killed node with its existing data directory. */
  async restart(node: BenchNode, init: Partial<ProgramInit> = {}): Promise<void> {
    const other = this.nodes.find((candidate) => candidate !== node);
    const bootstrap = other === undefined ? [] : [await addressOf(other)];
    const loading = this.#spare ?? loadProgram(this.root, this.#library);
    this.#spare = undefined;
    const again = new BenchNode({ ...node.init, bootstrap, ...init }, loading);
    this.nodes = this.nodes.map((candidate) => (candidate === node ? again : candidate));
    await again.started;
  }

  /**
   * Returns the size of the node's log on disk, without the segments that a snapshot has replaced.
   */
  logBytes(node: BenchNode): number {
    const files = readdirSync(node.init.dataDir, { recursive: true, withFileTypes: true }).filter(
      (file) => file.isFile() && file.name.startsWith('log-'),
    );
    return files.reduce((sum, file) => sum + statSync(join(file.parentPath, file.name)).size, 0);
  }

  async stop(): Promise<void> {
    this.#spare?.child.kill('SIGKILL');
    await Promise.all(this.nodes.map((node) => node.kill('SIGKILL')));
    rmSync(this.root, { recursive: true, force: true });
  }
}

async function addressOf(node: BenchNode): Promise<string> {
  return (await node.started).addresses[0]!;
}
