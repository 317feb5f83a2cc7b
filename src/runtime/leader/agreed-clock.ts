/** The wall clock by which the leader accepts and releases delayed jobs. See src/runtime/member/DESIGN.md. */
import type { NodeContext } from '../context.ts';
import type { Replica } from '../member/replica.ts';
import { ClockSettling } from './clock-settling.ts';

/** A smaller difference from the majority may be only the delay of the keepalives. */
const SKEW_MS_MIN = 2000;

export class AgreedClock {
  readonly #context: NodeContext;
  readonly #replica: Replica;
  readonly #settling: ClockSettling;
  /** Whether this node knew the majority's time at its election, and its clock has not jumped since. */
  #knowsMajority: boolean;
  /** The monotonic time of the last jump. */
  #jumpedAt = -Infinity;

  constructor(context: NodeContext, replica: Replica) {
    this.#context = context;
    this.#replica = replica;
    this.#knowsMajority = context.majorityAheadMs !== undefined;
    // After a failover or a partition, too few nodes may be left to outvote this one.
    if (context.majorityAheadMs !== undefined) replica.clocksAgree(context.majorityAheadMs);
    this.#settling = new ClockSettling(context, this.#read());
  }

  /**
   * Returns the time that most nodes agree on, in whole ms since 1970. It may go backwards.
   * @returns Undefined for a few seconds after a jump, or after all nodes have restarted.
   */
  now(): number | undefined {
    const wall = this.#read();
    const now = this.#context.now();
    const { hasJumped, isSettled } = this.#settling.check(wall, this.#replica.state.sessions.size);
    if (hasJumped) {
      this.#knowsMajority = false;
      this.#jumpedAt = now;
    }
    // Until the node notices that its clock was set, it adds an offset that no longer applies.
    if (now - this.#jumpedAt <= this.#context.timing.keepaliveMs) return undefined;
    return isSettled || this.#knowsMajority ? wall : undefined;
  }

  #read(): number {
    const { majorityAheadMs = 0, ports } = this.#context;
    const aheadMs = Math.abs(majorityAheadMs) < SKEW_MS_MIN ? 0 : majorityAheadMs;
    return Math.max(1, Math.floor(ports.clock.wall() + aheadMs));
  }
}
