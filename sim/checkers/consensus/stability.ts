/**
 * Checks for disruptions that are safe but unnecessary. A scenario enables these checks while the
 * cluster is quiet, or has one broken link.
 *
 * @invariant L8 A quiet cluster holds no election.
 * @invariant L10 A single broken link does not change the leader.
 */
import type { CellId, Term } from '../../../src/core/lib/ids.ts';
import type { Entry } from '../../../src/core/raft/types.ts';
import type { Checker, NodeView, ReplicaView, Report } from '../checker.ts';
import type { LogListener, Logs } from './logs.ts';

interface Watch {
  readonly invariant: 'L8' | 'L10';
  readonly why: string;
  /** The term of each cell when the check started. */
  readonly terms: Map<CellId, Term>;
}

export class StabilityChecker implements Checker, LogListener {
  readonly #report: Report;
  #watch: Watch | undefined;

  constructor(report: Report, logs: Logs) {
    this.#report = report;
    logs.listen(this);
  }

  /**
   * Starts checking the invariant.
   * @param nodes All nodes, to record their current terms.
   */
  demand(invariant: 'L8' | 'L10', why: string, nodes: readonly NodeView[]): void {
    const terms = new Map<CellId, Term>();
    for (const { replica } of nodes)
      if (replica !== undefined)
        terms.set(replica.cell, Math.max(terms.get(replica.cell) ?? 0, replica.raft.term));
    this.#watch = { invariant, why, terms };
  }

  /** Stops checking, because the cluster is no longer in the required state. */
  release(): void {
    this.#watch = undefined;
  }

  stepped(node: NodeView): void {
    const watch = this.#watch;
    if (watch === undefined || node.replica === undefined) return;
    const { cell, raft } = node.replica;
    const before = watch.terms.get(cell) ?? 0;
    if (raft.term > before)
      this.#report(
        watch.invariant,
        `${node.name} moved from term ${before} to term ${raft.term} although ${watch.why}`,
      );
  }

  appended(node: NodeView, _replica: ReplicaView, _track: unknown, entry: Entry): void {
    if (this.#watch?.invariant === 'L8' && entry.kind === 'config')
      this.#report(
        'L8',
        `${node.name} appended configuration ${entry.index} although ${this.#watch.why}`,
      );
  }
}
