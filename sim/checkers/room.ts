/**
 * S33: what a node has reserved is what its claims hold that are executed, neither less (then more is given to it than it
 * has) nor more (then a slot stands idle for ever). Those that wait for copies of their files hold nothing.
 */
import type { CellState, SessionRecord } from '../../src/core/cell/state/state.ts';
import type { Applied, Checker, Report } from './checker.ts';

export class RoomChecker implements Checker {
  readonly #report: Report;
  /** Claims that gave back their room while files were copied. */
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
        `${name} has ${milliCpuUsed} thousandths of a slot and ${memoryUsed} bytes reserved, and its claims hold ${milliCpu} and ${memory}`,
      );
  }
}
