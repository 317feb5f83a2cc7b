/**
 * Decides whether an exemption excuses exclusive executions that overlap (S20, S28). Their leases
 * depend only on the clocks of the nodes that run them, and of the leaders that renewed or expired
 * their sessions. Those are the nodes concerned.
 */
import type { NodeId } from '../../../src/core/lib/ids.ts';
import type { ExecutionRecord } from '../../ledger.ts';
import type { NodeView } from '../checker.ts';
import type { Conditions } from '../clocks.ts';
import type { ExemptionOf } from '../exemptions.ts';

/**
 * Only this many session TTLs before an overlap can have caused it. A running execution has a lease
 * that was renewed less than one TTL ago by its node's clock. The second TTL allows for a slow
 * clock, and for the planner lease of the leader that renewed it.
 */
const RELEVANT_TTLS = 2;

export class OverlapExemptions {
  readonly #conditions: Conditions;
  /** The virtual time at which each node last stopped leading, or Infinity while it leads. */
  readonly #ledUntil = new Map<NodeId, number>();

  constructor(conditions: Conditions) {
    this.#conditions = conditions;
  }

  stepped({ id, replica }: NodeView): void {
    if (replica?.raft.role === 'leader') this.#ledUntil.set(id, Infinity);
    else this.#stoppedLeading(id);
  }

  crashed({ id }: NodeView): void {
    this.#stoppedLeading(id);
  }

  #stoppedLeading(node: NodeId): void {
    if (this.#ledUntil.get(node) === Infinity) this.#ledUntil.set(node, this.#conditions.now());
  }

  /** Returns the exemption for executions that are all running now, if there is one. */
  find(executions: readonly ExecutionRecord[]): ExemptionOf<'S20' | 'S28'> | undefined {
    if (this.#conditions.excusesOverlap?.(executions) === true) return 'confirmed-off';
    const { clocks, marginMs, sessionTtlMs } = this.#conditions;
    const now = this.#conditions.now();
    const firstStart = Math.min(...executions.map(({ startedAt }) => startedAt));
    const since = Math.max(firstStart, now - RELEVANT_TTLS * sessionTtlMs);
    const leaders = [...this.#ledUntil].filter(([, until]) => until >= since).map(([node]) => node);
    return clocks.breach([...executions.map(({ node }) => node), ...leaders], since, now, marginMs);
  }
}
