/**
 * Decides whether the other nodes have had time to outvote the leader's wall clock. A clock that is
 * an hour ahead would otherwise fire schedules and release delayed jobs early.
 */
import type { NodeContext } from '../context.ts';

/** The wall clock has jumped if it moves by this much against the monotonic clock. */
export const JUMP_MS = 5000;
/** The time that the leader needs to poll the clocks, besides two keepalives. */
const POLL_MS = 1000;

export class ClockSettling {
  readonly #context: Pick<NodeContext, 'now' | 'timing'>;
  /** How far the wall clock was ahead of the monotonic clock at the last check. */
  #offset: number;
  /** The monotonic time at which this leader was elected or its wall clock last jumped. */
  #unsureSince: number;

  constructor(context: Pick<NodeContext, 'now' | 'timing'>, wall: number) {
    this.#context = context;
    this.#unsureSince = context.now();
    this.#offset = wall - this.#unsureSince;
  }

  /** @param nodes The number of nodes in the cell, including the leader. */
  check(wall: number, nodes: number): { readonly hasJumped: boolean; readonly isSettled: boolean } {
    const now = this.#context.now();
    const hasJumped = Math.abs(wall - now - this.#offset) > JUMP_MS;
    if (hasJumped) this.#unsureSince = now;
    this.#offset = wall - now;
    // Two other clocks are needed to outvote this one.
    const canBeOutvoted = nodes > 2;
    const neededMs = 2 * this.#context.timing.keepaliveMs + POLL_MS;
    return { hasJumped, isSettled: !canBeOutvoted || now - this.#unsureSince >= neededMs };
  }
}
