/**
 * Maintains log time, the clock used for timestamps in the log. Each member computes it as the last
 * applied timestamp plus the monotonic time elapsed since. A new leader therefore continues log
 * time regardless of its own wall clock. The wall clock is used only after startup or a clock
 * change, until a leader has supplied the time. See src/runtime/member/DESIGN.md.
 */
import type { Clock } from '../../ports/clock.ts';
import { CLOCKS_AGREE_MS } from '../leader/sessions/clock-poll.ts';

export class LogClock {
  readonly #clock: Clock;
  #base = 0;
  #from: number;
  /** Whether no leader has supplied the time since startup or since the wall clock was set. */
  #needsWallClock = true;
  /**
   * Whether log time is ahead of the wall clock. If so, log time is held still while the cell is
   * idle, so that the wall clock can catch up.
   */
  #isAhead = false;
  /**
   * How far the majority of the cluster's clocks is ahead of the local wall clock. This offset is
   * added to every wall clock reading.
   */
  #aheadMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#from = clock.now();
  }

  /** Returns this member's estimate of log time in Unix milliseconds; 0 if unknown. */
  now(): number {
    if (this.#base === 0) return 0;
    return Math.floor(this.#base + (this.#clock.now() - this.#from));
  }

  /**
   * Adopts the timestamp of an entry that another leader appended while this process was running.
   */
  observe(stamp: number): void {
    this.#needsWallClock = false;
    this.#isAhead = false;
    this.#advanceTo(stamp);
  }

  /** Advances log time by a period of sleep, during which the monotonic clock stood still. */
  slept(ms: number): void {
    this.#base += ms;
  }

  /**
   * Records how far the majority of clocks is ahead of the local one. If the majority disagrees
   * with log time, log time follows the majority.
   */
  agreed(aheadMs: number): void {
    this.#aheadMs = Math.abs(aheadMs) < CLOCKS_AGREE_MS ? 0 : aheadMs;
    if (Math.abs(this.wall - this.now()) > CLOCKS_AGREE_MS) this.#needsWallClock = true;
  }

  /** The wall-clock time that most nodes agree on. */
  get wall(): number {
    return Math.floor(this.#clock.wall() + this.#aheadMs);
  }

  /** Whether log time will be corrected when the cell is next idle. */
  get needsCorrection(): boolean {
    return this.#needsWallClock || this.#isAhead;
  }

  wallSet(): void {
    this.#aheadMs = 0;
    this.#needsWallClock = true;
  }

  elected(lastStamp: number): void {
    this.#advanceTo(lastStamp);
    if (this.#needsWallClock) this.#readWallClock();
  }

  /**
   * Returns the timestamp for the next command. It is never before `lastStamp`, except for commands
   * appended at the same moment.
   * @param lastStamp The newest applied timestamp. It can be far in the future if the previous
   * leader's clock was wrong. Returning an earlier time would delay every timer in the state by the
   * difference.
   * @param idle Whether the state has no timers or measurements in progress, so log time may jump
   * or stand still.
   */
  stamp(lastStamp: number, idle: boolean): number {
    this.#advanceTo(lastStamp);
    if (idle && this.#needsWallClock) this.#readWallClock();
    if (idle && this.#isAhead) this.#waitForWallClock(lastStamp);
    return this.now();
  }

  #readWallClock(): void {
    const wall = this.wall;
    this.#needsWallClock = false;
    this.#isAhead = wall < this.now();
    this.#advanceTo(wall);
  }

  #waitForWallClock(lastStamp: number): void {
    const wall = this.wall;
    this.#isAhead = wall < lastStamp;
    this.#set(Math.max(wall, lastStamp));
  }

  #advanceTo(stamp: number): void {
    if (stamp > this.now()) this.#set(stamp);
  }

  #set(stamp: number): void {
    this.#base = stamp;
    this.#from = this.#clock.now();
  }
}
