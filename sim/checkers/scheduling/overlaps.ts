/**
 * Reports exclusive executions that overlap (S20, S28), with their exemption if any. Their leases
 * depend only on the clocks of the nodes that run them, and of the leaders that renewed or expired
 * their sessions. Those are the nodes concerned.
 */
import type { NodeId } from '../../../src/core/lib/ids.ts';
import type { ExecutionRecord } from '../../ledger.ts';
import type { NodeView } from '../checker.ts';
import { SLEEP_NOTICED_MS, type Conditions } from '../clocks.ts';
import { firstThatApplies, type ExemptionOf } from '../exemptions.ts';

/**
 * Only this many session TTLs before an overlap can have caused it. A running execution has a lease
 * that was renewed less than one TTL ago by its node's clock. The second TTL allows for a slow
 * clock, and for the planner lease of the leader that renewed it.
 */
const RELEVANT_TTLS = 2;

/** The time in which a node that wakes must kill its expired modules (docs/behaviour/failures.md). */
const WAKING_MS = 1000;

type Exemption = ExemptionOf<'S20'> & ExemptionOf<'S28'>;
type ReportOverlap = (message: string, exemption?: Exemption) => void;

interface Overlap {
  readonly message: string;
  readonly executions: readonly ExecutionRecord[];
  /** The number of the executions that may run at once. */
  readonly max: number;
  /** The virtual time at which it began. */
  readonly at: number;
}

export class Overlaps {
  readonly #report: ReportOverlap;
  /** The overlaps that a suspend excuses so far. */
  readonly #suspended = new Set<Overlap>();
  readonly #conditions: Conditions;
  /** The virtual time at which each node last stopped leading, or Infinity while it leads. */
  readonly #ledUntil = new Map<NodeId, number>();

  constructor(report: ReportOverlap, conditions: Conditions) {
    this.#report = report;
    this.#conditions = conditions;
  }

  stepped({ id, replica }: NodeView): void {
    if (replica?.raft.role === 'leader') this.#ledUntil.set(id, Infinity);
    else this.#stoppedLeading(id);
    this.#reviewSuspended();
  }

  crashed({ id }: NodeView): void {
    this.#stoppedLeading(id);
  }

  #stoppedLeading(node: NodeId): void {
    if (this.#ledUntil.get(node) === Infinity) this.#ledUntil.set(node, this.#conditions.now());
  }

  /** Reports executions that are all running now, although only `max` of them may. */
  report(message: string, executions: readonly ExecutionRecord[], max: number): void {
    const overlap = { message, executions, max, at: this.#conditions.now() };
    const exemption = this.#exemptionOf(overlap);
    if (exemption === 'suspend') this.#suspended.add(overlap);
    this.#report(message, exemption);
  }

  /** Reports the overlaps that have outlasted the suspend which excused them. */
  #reviewSuspended(): void {
    for (const overlap of this.#suspended) {
      const executions = overlap.executions.filter(({ end }) => end === 'running');
      const hasEnded = executions.length <= overlap.max;
      if (!hasEnded && this.#isDueToSuspend({ ...overlap, executions })) continue;
      this.#suspended.delete(overlap);
      if (!hasEnded)
        this.#report(`${overlap.message}, and this continued after a suspend had ended`);
    }
  }

  #exemptionOf(overlap: Overlap): Exemption | undefined {
    const { executions, at } = overlap;
    const { clocks, sessionTtlMs } = this.#conditions;
    const firstStart = Math.min(...executions.map(({ startedAt }) => startedAt));
    const since = Math.max(firstStart, at - RELEVANT_TTLS * sessionTtlMs);
    const leaders = [...this.#ledUntil].filter(([, until]) => until >= since).map(([node]) => node);
    return firstThatApplies({
      'confirmed-off': this.#conditions.excusesOverlap?.(executions) === true,
      'clock-drift': clocks.haveDrifted([...executions.map(({ node }) => node), ...leaders], since),
      suspend: this.#isDueToSuspend(overlap),
    });
  }

  /** Whether the limit holds without the executions that a suspend has kept their nodes from killing. */
  #isDueToSuspend({ executions, max, at }: Overlap): boolean {
    const { clocks, marginMs, sessionTtlMs } = this.#conditions;
    const now = this.#conditions.now();
    const isExcused = ({ node, startedAt }: ExecutionRecord): boolean =>
      clocks.suspendsSince(node, Math.max(startedAt, at - sessionTtlMs)).some(({ from, to }) => {
        const sleptMs = to - from;
        if (sleptMs > SLEEP_NOTICED_MS) return now <= to + WAKING_MS;
        // A suspend that is too short to notice delays the end of the lease by its length.
        return sleptMs > marginMs && now <= at + sleptMs;
      });
    return executions.filter((one) => !isExcused(one)).length <= max;
  }
}
