/**
 * T1: bounds how long a cell is without a leader. Disabling rules 7, 8 or 11 of
 * src/core/raft/README.md only costs time, so only this checker detects it. Scenarios without other
 * faults enable it.
 *
 * @invariant T1 In virtual time, the next claim follows a leader's crash within 500 ms, the next
 *   leader follows silence within 1,200 ms, and a transfer takes at most two round trips.
 */
import type { CellId, Term } from '../../src/core/lib/ids.ts';
import type { Applied, Checker, NodeView, Report } from './checker.ts';

interface Demand {
  readonly kind: 'claim' | 'leader';
  readonly sinceMs: number;
  readonly boundMs: number;
  readonly what: string;
  readonly cell: CellId;
  /** The term at the start. The new leader must have a later term. */
  readonly term: Term;
}

export class TimingChecker implements Checker {
  readonly #report: Report;
  readonly #now: () => number;
  #demand: Demand | undefined;
  #claim = 0;

  constructor(report: Report, now: () => number) {
    this.#report = report;
    this.#now = now;
  }

  /**
   * Requires a claim to be committed within `boundMs` virtual ms.
   * @param leader The cell's current leader.
   */
  demandClaim(leader: NodeView, boundMs: number, what: string): void {
    this.#demand = this.#make('claim', leader, boundMs, what);
  }

  /** Requires a leader with a later term within `boundMs` virtual ms. */
  demandLeader(leader: NodeView, boundMs: number, what: string): void {
    this.#demand = this.#make('leader', leader, boundMs, what);
  }

  #make(
    kind: Demand['kind'],
    { replica }: NodeView,
    boundMs: number,
    what: string,
  ): Demand | undefined {
    return replica === undefined
      ? undefined
      : { kind, sinceMs: this.#now(), boundMs, what, cell: replica.cell, term: replica.raft.term };
  }

  get open(): boolean {
    return this.#demand !== undefined;
  }

  /**
   * Reports a violation if the deadline has passed and the required claim or election has not
   * happened.
   */
  overdue(): void {
    if (this.#demand !== undefined && this.#now() - this.#demand.sinceMs > this.#demand.boundMs)
      this.#met();
  }

  applied({ cell, events, first }: Applied): void {
    if (!first) return;
    for (const event of events) {
      if (event.type !== 'module' || event.phase !== 'claimed' || event.fence <= this.#claim)
        continue;
      this.#claim = event.fence;
      if (this.#demand?.kind === 'claim' && this.#demand.cell === cell) this.#met();
    }
  }

  stepped({ replica }: NodeView): void {
    const demand = this.#demand;
    if (demand?.kind !== 'leader' || replica?.cell !== demand.cell) return;
    if (replica.raft.role === 'leader' && replica.raft.term > demand.term) this.#met();
  }

  #met(): void {
    const demand = this.#demand;
    if (demand === undefined) return;
    this.#demand = undefined;
    const tookMs = this.#now() - demand.sinceMs;
    if (tookMs > demand.boundMs)
      this.#report(
        'T1',
        `${demand.what}: ${demand.kind === 'claim' ? 'the next claim' : 'the election of the next leader'} took ${Math.round(tookMs)} ms, above the limit of ${Math.round(demand.boundMs)} ms`,
      );
  }
}
