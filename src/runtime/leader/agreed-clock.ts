/** The wall clock by which the leader accepts and releases delayed jobs. See src/runtime/member/DESIGN.md. */
import type { NodeContext } from '../context.ts';
import type { Replica } from '../member/replica.ts';
import { ClockSettling } from './clock-settling.ts';

type Context = Pick<NodeContext, 'now' | 'timing' | 'majorityAheadMs'>;
type Member = Pick<Replica, 'wall' | 'state' | 'clocksAgree'>;

export class AgreedClock {
  readonly #context: Context;
  readonly #replica: Member;
  readonly #settling: ClockSettling;
  /** How far the last trusted reading was ahead of the monotonic clock. */
  #trustedOffset: number | undefined;

  constructor(context: Context, replica: Member) {
    this.#context = context;
    this.#replica = replica;
    // After a failover or a partition, too few nodes may be left to outvote this one.
    if (context.majorityAheadMs !== undefined) {
      replica.clocksAgree(context.majorityAheadMs);
      this.#trustedOffset = replica.wall - context.now();
    }
    this.#settling = new ClockSettling(context, replica.wall);
  }

  /**
   * Returns the time that most nodes agree on, in whole ms since 1970. It may go backwards. While
   * the other nodes may still outvote this one, it continues from the last trusted reading.
   * @returns Undefined if there is none, as in the first seconds after all nodes have restarted.
   */
  now(): number | undefined {
    const { wall, state } = this.#replica;
    const now = this.#context.now();
    if (this.#settling.check(wall, state.sessions.size).isSettled) this.#trustedOffset = wall - now;
    if (this.#trustedOffset === undefined) return undefined;
    return Math.max(1, Math.round(now + this.#trustedOffset));
  }
}
