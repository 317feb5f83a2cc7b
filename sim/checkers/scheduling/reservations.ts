/**
 * Checks the resources that claims reserve. Reserving less would overcommit the node, and reserving
 * more would leave a slot idle forever. Claims that only wait for output replication reserve
 * nothing.
 *
 * @invariant S33 A node's reserved resources equal the sum of its claims.
 */
import type { CellState, SessionRecord } from '../../../src/core/cell/state/state.ts';
import type { Applied, Checker, Report } from '../checker.ts';

export class ReservationChecker implements Checker {
  readonly #report: Report;
  /** Number of claims that released their resources while their outputs were replicated. */
  freed = 0;

  constructor(report: Report) {
    this.#report = report;
  }

  applied({ node, events, first }: Applied): void {
    const state = node.replica?.state;
    if (!first || state === undefined || events.length === 0) return;
    for (const { type } of events) if (type === 'awaitingCopies') this.freed += 1;
    for (const session of state.sessions.values()) this.#compare(state, session);
  }

  #compare(
    { awaitingCopies }: CellState,
    { name, claims, milliCpuUsed, memoryUsed }: SessionRecord,
  ): void {
    let [milliCpu, memory] = [0, 0];
    for (const [fence, { requirement }] of claims) {
      if (awaitingCopies.has(fence)) continue;
      milliCpu += requirement.milliCpu;
      memory += requirement.memory;
    }
    if (milliCpu !== milliCpuUsed || memory !== memoryUsed)
      this.#report(
        'S33',
        `${name} has ${milliCpuUsed} millicpu and ${memoryUsed} bytes reserved, but its claims total ${milliCpu} millicpu and ${memory} bytes`,
      );
  }
}
