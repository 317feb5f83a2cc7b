/**
 * Records when each node was last out of contact with its cell, so that another node could have been
 * given its modules. It judges by the simulated machines and network, not by what the node believed.
 */
import { nodeOfMember, type CellId, type MemberId } from '../../../src/core/lib/ids.ts';
import type { Config } from '../../../src/core/raft/types.ts';
import type { Kernel } from '../../kernel/kernel.ts';
import type { Network } from '../../ports/network.ts';
import type { SimNode } from '../../sim-node.ts';

const SAMPLE_MS = 50;
/** A message that takes longer than this counts as held up. */
const DELAY_MS_MAX = 300;

export interface Machines {
  readonly kernel: Kernel;
  readonly network: Network;
  readonly nodes: readonly SimNode[];
}

interface Leadership {
  readonly node: SimNode;
  readonly boot: number;
  readonly term: number;
}

export class ContactRecord {
  readonly #cluster: Machines;
  /** When each watched node was last out of contact. */
  readonly #lostAt = new Map<SimNode, number>();
  readonly #leaders = new Map<CellId, Leadership>();
  #sampledAt = 0;

  constructor(cluster: Machines) {
    this.#cluster = cluster;
  }

  watch(node: SimNode): void {
    if (!this.#lostAt.has(node)) this.#lostAt.set(node, this.#cluster.kernel.now - 1);
  }

  stepped(node: SimNode): void {
    const { replica } = node;
    if (replica?.leads && replica.raft.term > (this.#leaders.get(replica.cell)?.term ?? 0))
      this.#leaders.set(replica.cell, { node, boot: node.boot, term: replica.raft.term });
    if (this.#cluster.kernel.now - this.#sampledAt >= SAMPLE_MS) this.#sample();
  }

  wasLostSince(node: SimNode, since: number): boolean {
    this.#sample();
    return this.#lostAt.get(node)! >= since;
  }

  #sample(): void {
    const { now } = this.#cluster.kernel;
    for (const node of this.#lostAt.keys())
      if (!this.#isInContact(node)) this.#lostAt.set(node, now);
    this.#sampledAt = now;
  }

  /**
   * A node is in contact if it reaches a quorum, and either the last leader is among the nodes that
   * it reaches, or that leader has stopped and the quorum is able to elect another.
   */
  #isInContact(node: SimNode): boolean {
    const { node: leader, boot } = this.#leaders.get(node.runtime?.cell as CellId) ?? {};
    const config = this.#configOf(node);
    if (leader === undefined || config === undefined || !this.#isResponsive(node)) return false;
    const reached = (member: MemberId): SimNode[] => {
      const voter = this.#cluster.nodes.find(({ id }) => id === nodeOfMember(member))!;
      const isReached = this.#isResponsive(voter) && this.#areLinked(node, voter);
      return isReached && voter.replica?.self === member ? [voter] : [];
    };
    const sets = [config.voters, config.outgoing].filter(({ length }) => length > 0);
    const hasQuorum = (counts: (voter: SimNode) => boolean): boolean =>
      sets.every((set) => 2 * set.flatMap(reached).filter(counts).length > set.length);
    const voters = sets.flat().flatMap(reached);
    if (voters.includes(leader) && leader.boot === boot) return hasQuorum(() => true);
    if (leader.state === 'up' && leader.replica?.leads === true) return false;
    const { lossRate, nastyChannels } = this.#cluster.network.options;
    if (lossRate > 0 && nastyChannels.includes('raft')) return false;
    return hasQuorum(
      (voter) => voter.diskFault === undefined && voters.every((it) => this.#areLinked(voter, it)),
    );
  }

  /** Returns the newest configuration of the node's cell, unless that cell is about to close. */
  #configOf(node: SimNode): Config | undefined {
    const replicas = this.#cluster.nodes.flatMap(({ replica }) =>
      replica !== undefined && replica.cell === node.runtime?.cell ? [replica] : [],
    );
    if (replicas.some(({ state }) => state.closedFor !== '' || state.lineage.mergingInto !== ''))
      return undefined;
    // The node has just come from another cell.
    if (node.runtime?.worker.lease.cell !== node.runtime?.cell) return undefined;
    return replicas.toSorted((a, b) => b.raft.configIndex - a.raft.configIndex)[0]?.config;
  }

  /** Whether a node has run at full speed since the last sample. */
  #isResponsive({ state, turnCostMs, incarnation }: SimNode): boolean {
    if (state !== 'up' || turnCostMs > 0) return false;
    const { busy, resumedAt } = incarnation!.process;
    return !busy && resumedAt < this.#sampledAt;
  }

  #areLinked(a: SimNode, b: SimNode): boolean {
    if (a === b) return true;
    const { network, kernel } = this.#cluster;
    const end = network.host(a.id).transport?.endTo(b.id);
    if (end === undefined || !network.canReach(network.host(a.id), network.host(b.id)))
      return false;
    return [end, end.other].every((one) => one.open && one.drainsBy(kernel.now + DELAY_MS_MAX));
  }
}
