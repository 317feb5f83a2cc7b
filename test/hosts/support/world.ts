/** Hosts on a private LAN. Each runs one node, which is started without any peer address. */
import { rmSync } from 'node:fs';
import { makeLan, type Lan, type LanHost } from '../../../sim/hosts/lan.ts';
import { Cluster, type ClusterOptions } from '../../e2e/support/cluster.ts';
import type { TestNode } from '../../e2e/support/test-node.ts';
import { until } from '../../e2e/support/until.ts';

export interface HostCase {
  readonly name: string;
  /** A description of the fault and the expected outcome. */
  readonly what: string;
  /**
   * The number of hosts.
   * @default 5
   */
  readonly hosts?: number;
  /**
   * The number of nodes that form a cell before the case begins.
   * @default as many as hosts
   */
  readonly size?: number;
  /**
   * The timing profile. Use `test` only if the case is not about timing and would otherwise take
   * minutes.
   * @default default
   */
  readonly profile?: ClusterOptions['profile'];
  readonly slots?: number;
  readonly env?: ClusterOptions['env'];
  /** Returns the reason why the case cannot run on this machine, or false. */
  readonly impossible?: () => string | false;
  /** Whether the case belongs to the part `soak` instead of the part `hosts`. */
  readonly long?: boolean;
  body(world: World): Promise<void>;
}

export class World {
  readonly lan: Lan;
  readonly cluster: Cluster;
  readonly #homes = new Map<string, LanHost>();

  readonly #remove = (): void =>
    rmSync(this.cluster.root, { recursive: true, force: true, maxRetries: 5 });

  constructor({ hosts = 5, profile = 'default', slots = 2, env = {} }: HostCase) {
    this.lan = makeLan(hosts);
    // This handles Ctrl-C. The LAN's exit listener was registered first, so it has already killed
    // all processes.
    process.once('exit', this.#remove);
    this.cluster = new Cluster({
      profile,
      slots,
      env,
      place: (name) => ({ prefix: this.home(name).prefix, args: [] }),
    });
  }

  /** Returns a node's host: `n3` runs on `h3` unless `settle` chose another. */
  home(node: string | TestNode): LanHost {
    const name = typeof node === 'string' ? node : node.name;
    return this.#homes.get(name) ?? this.lan.host(Number(name.replace(/^n/, '')));
  }

  homes(...nodes: readonly TestNode[]): LanHost[] {
    return nodes.map((node) => this.home(node));
  }

  settle(name: string, host: LanHost): void {
    this.#homes.set(name, host);
  }

  cut(these: readonly TestNode[], those: readonly TestNode[]): void {
    this.lan.cut(this.homes(...these), this.homes(...those));
  }

  /** Returns the leader on which all nodes agree, and the other nodes. */
  async court(): Promise<{ readonly leader: TestNode; readonly others: readonly TestNode[] }> {
    const leader = await this.cluster.leader();
    return { leader, others: this.cluster.others(leader) };
  }

  /** Waits until `nodes` agree on a leader other than `deposed`. */
  async successor(deposed: TestNode, nodes: readonly TestNode[]): Promise<TestNode> {
    return until(`another leader than ${deposed.name}`, async () => {
      const found = await this.cluster.leader([...nodes]);
      return found === deposed ? undefined : found;
    });
  }

  /** Removes all partitions and waits until the nodes form one cell again. */
  async heal(): Promise<void> {
    this.lan.heal();
    await this.cluster.ready();
  }

  async end(): Promise<void> {
    try {
      await this.cluster.end();
    } finally {
      this.lan.end();
      process.off('exit', this.#remove);
    }
  }
}

/**
 * Sets up the hosts, runs the case and cleans up.
 * @param stay Called before the cleanup, even after a failure.
 */
export async function play(given: HostCase, stay?: (world: World) => Promise<void>): Promise<void> {
  const world = new World(given);
  const failures: unknown[] = [];
  const failed = (error: unknown): void => void failures.push(error);
  try {
    const size = given.size ?? given.hosts ?? 5;
    if (size > 0) await world.cluster.start(size);
    await given.body(world);
  } catch (error) {
    process.stderr.write(`${given.name}:\n${world.cluster.story()}\n`);
    failed(error);
  }
  await stay?.(world);
  await world.end().catch(failed);
  if (failures.length > 0)
    throw failures.length === 1
      ? failures[0]
      : new AggregateError(failures, failures.map(String).join('\n'));
}
