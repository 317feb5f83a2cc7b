/**
 * Checks for disruptions that are safe but unnecessary. L8: a quiet, healthy cluster has no
 * election or membership change. L10: one broken link causes no election. A scenario enables these
 * checks while the cluster is in such a state.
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
