/**
 * @invariant L50 Two members that have been connected, and still list each other, connect again
 *   within 30 s of being able to reach each other, whichever other node is gone. It applies
 *   until a disk is lost.
 */
import { membersOf } from '../../src/core/raft/config.ts';
import type { Kernel } from '../kernel/kernel.ts';
import type { Network } from '../ports/network.ts';
import type { SimNode } from '../sim-node.ts';
import type { Checker, Report } from './checker.ts';

const SAMPLE_MS = 1000;
/** After this many samples with a connection, two members must know each other's addresses. */
const MEETING_SAMPLES = 10;
const UNCONNECTED_SAMPLES_MAX = 30;

interface Machines {
  readonly kernel: Kernel;
  readonly network: Network;
  readonly nodes: readonly SimNode[];
  readonly report: Report;
}

/** The numbers of samples in which two members were connected, and since they last were. */
interface Pair {
  connected: number;
  unconnected: number;
}

export class ReachabilityChecker implements Checker {
  readonly #machines: Machines;
  readonly #pairs = new Map<string, Pair>();
  #sampleAt = 0;

  constructor(machines: Machines) {
    this.#machines = machines;
  }

  stepped(): void {
    const { kernel, nodes } = this.#machines;
    if (kernel.now < this.#sampleAt) return;
    this.#sampleAt = kernel.now + SAMPLE_MS;
    const members = nodes.filter(({ state, replica }) => state === 'up' && replica !== undefined);
    for (const [at, a] of members.entries())
      for (const b of members.slice(at + 1)) this.#sample(a, b);
  }

  #sample(a: SimNode, b: SimNode): void {
    // A lost disk makes its node a stranger.
    const key = [a, b].map(({ index, lostMembers }) => `${index}/${lostMembers.size}`).join();
    const pair = this.#pairs.get(key) ?? { connected: 0, unconnected: 0 };
    this.#pairs.set(key, pair);
    const isConnected = a.incarnation!.transport.isConnected(b.id);
    const canConnect = this.#canConnect(a, b);
    if (isConnected && canConnect) pair.connected += 1;
    const isOwed = canConnect && pair.connected >= MEETING_SAMPLES && lists(a, b) && lists(b, a);
    pair.unconnected = isOwed && !isConnected ? pair.unconnected + 1 : 0;
    if (pair.unconnected > UNCONNECTED_SAMPLES_MAX)
      this.#machines.report(
        'L50',
        `${a.name} and ${b.name} can reach each other, but have not connected for ${UNCONNECTED_SAMPLES_MAX} s`,
      );
  }

  #canConnect(a: SimNode, b: SimNode): boolean {
    const { network, kernel } = this.#machines;
    const [from, to] = [network.host(a.id), network.host(b.id)];
    const [first, second] = [a.incarnation!.transport, b.incarnation!.transport];
    return (
      network.canReach(from, to) &&
      (from.acceptsInbound || to.acceptsInbound) &&
      Math.max(network.path(from, to).cloggedUntil, network.path(to, from).cloggedUntil) <=
        kernel.now &&
      first.clusterKey === second.clusterKey &&
      first.wireVersion === second.wireVersion
    );
  }
}

/** A restarted member may not have applied its log yet, but knows its Raft configuration. */
function lists({ replica }: SimNode, other: SimNode): boolean {
  return (
    replica!.state.tables.nodes.rows.has(other.id) ||
    membersOf(replica!.config).includes(other.replica!.self)
  );
}
