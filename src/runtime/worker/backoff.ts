/**
 * Limits a node's slots for a while after a local failure, to the number that were in use at that
 * moment. Otherwise a node on which modules fail instantly would attract the whole cluster's work.
 * If the failure recurs soon, the next back-off is twice as long.
 */
import { backoffMs } from '../../core/lib/backoff.ts';

/**
 * The initial back-off for each reason: a module ran out of resources, or the supervisor was lost.
 */
const FIRST_MS = { exhausted: 10_000, 'supervisor-lost': 1_000 } as const;
const REST_MS_MAX = 5 * 60_000;

export type BackoffReason = keyof typeof FIRST_MS;

export class Backoff {
  #until = -Infinity;
  /** The end of the last back-off that a lack of disk space has caused. */
  #spaceUntil = -Infinity;
  #lengthMs = 0;
  #slots = 0;
  /** Whether only modules with containers have caused the current back-off. */
  #isForContainers = false;

  /**
   * Starts a back-off.
   * @param slotsUsed The slots of the modules that are still running.
   * @param isForContainers Whether the failure may be that of the container engine.
   * @returns The remaining back-off time in milliseconds.
   */
  begin(reason: BackoffReason, now: number, slotsUsed: number, isForContainers = false): number {
    const used = Math.floor(slotsUsed);
    this.#isForContainers = isForContainers && (now >= this.#until || this.#isForContainers);
    if (now < this.#until) {
      this.#slots = Math.min(this.#slots, used);
      return this.#until - now;
    }
    const again = now - this.#until < this.#lengthMs;
    const grownMs = again ? backoffMs(this.#lengthMs, REST_MS_MAX, 1) : 0;
    this.#lengthMs = Math.max(FIRST_MS[reason], grownMs);
    this.#until = now + this.#lengthMs;
    this.#slots = used;
    return this.#lengthMs;
  }

  /** Ends the back-off if only modules with containers have caused it. */
  endForContainers(): void {
    if (this.#isForContainers) this.#until = -Infinity;
  }

  /** Notes that a lack of disk space has caused the current back-off. */
  blameSpace(): void {
    this.#spaceUntil = this.#until;
  }

  /** Ends the back-off if a lack of disk space has caused it. */
  endForSpace(): void {
    if (this.#spaceUntil === this.#until) this.#until = -Infinity;
  }

  /** Returns how many of `slots` the node currently offers. */
  slotsOf(slots: number, now: number): number {
    return now < this.#until ? Math.min(this.#slots, slots) : slots;
  }
}
