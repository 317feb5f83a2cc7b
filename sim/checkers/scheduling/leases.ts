/**
 * Checks planner leases. The lease is only an optimisation (the log decides), so an overlap causes
 * rejected claims but no inconsistency. It is excused if a leader or a voter breaks an assumption
 * of the lease.
 *
 * @invariant S25 The planner leases of two leaders do not overlap, as long as clock drift is within
 *   bounds.
 */
import { nodeOfMember, type NodeId, type Term } from '../../../src/core/lib/ids.ts';
import { votersOf } from '../../../src/core/raft/config.ts';
import type { RaftEnvelope } from '../../../src/protocol/raft-codec.ts';
import type { Checker, NodeView, Report } from '../checker.ts';
import type { Conditions } from '../clocks.ts';
import type { ExemptionOf } from '../exemptions.ts';

export class LeaseChecker implements Checker {
  readonly #report: Report;
  readonly #conditions: Conditions;
  /** The nodes that consider themselves leader. */
  readonly #leaders = new Map<NodeId, NodeView>();
  /**
   * Election campaigns that started because the leader's process was found dead, as "cell node
   * term" strings.
   */
  readonly #lostLeader = new Set<string>();
  /** When the current process of each node was first seen. */
  readonly #boots = new Map<NodeId, { readonly boot: number; readonly at: number }>();
  readonly #judged = new Set<string>();

  constructor(report: Report, conditions: Conditions) {
    this.#report = report;
    this.#conditions = conditions;
  }

  raftSent(node: NodeView, { cell, message }: RaftEnvelope): void {
    if (message.type === 'preVote' && message.lostLeader)
      this.#lostLeader.add(`${cell} ${node.id} ${message.term}`);
  }

  stepped(node: NodeView): void {
    if (this.#boots.get(node.id)?.boot !== node.boot)
      this.#boots.set(node.id, { boot: node.boot, at: this.#conditions.now() });
    if (node.replica?.raft.role !== 'leader') {
      this.#leaders.delete(node.id);
      return;
    }
    this.#leaders.set(node.id, node);
    if (this.#leaders.size > 1)
      for (const other of this.#leaders.values()) if (other !== node) this.#compare(node, other);
  }

  #compare(a: NodeView, b: NodeView): void {
    const [one, two] = [a.replica, b.replica];
    if (
      one === undefined ||
      two === undefined ||
      one.cell !== two.cell ||
      one.raft.role !== 'leader' ||
      two.raft.role !== 'leader'
    )
      return;
    if (!one.mayPlan() || !two.mayPlan()) return;
    const [older, newer] = one.raft.term < two.raft.term ? [a, b] : [b, a];
    const terms = [one.raft.term, two.raft.term].sort((x, y) => x - y) as [Term, Term];
    const key = `${one.cell} ${terms.join()}`;
    if (this.#judged.has(key)) return;
    this.#judged.add(key);
    this.#report(
      'S25',
      `${older.name} (term ${terms[0]}) and ${newer.name} (term ${terms[1]}) hold the planner lease at the same time`,
      this.#exemption(older, newer, terms[1]),
    );
  }

  #exemption(older: NodeView, newer: NodeView, term: Term): ExemptionOf<'S25'> | undefined {
    const { electionMs, clocks } = this.#conditions;
    const now = this.#conditions.now();
    const since = now - 2 * electionMs;
    if (this.#lostLeader.has(`${newer.replica?.cell ?? ''} ${newer.id} ${term}`))
      return 'fast-failover';
    const nodes = [older, newer].flatMap(({ id, replica }) => [
      id,
      ...votersOf(replica!.raft.config).map(nodeOfMember),
    ]);
    if (nodes.some((id) => (this.#boots.get(id)?.at ?? -Infinity) >= since))
      return 'restarted-voter';
    return clocks.breach(nodes, since, now, 0);
  }
}
