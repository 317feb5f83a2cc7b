/**
 * The state shared by all connections from one host to another: the number of frames in flight and
 * any congestion (a "clog"). It models a router's queue, which does not distinguish connections or
 * channels.
 */

/** Maximum duration of a clog. */
const CLOG_MAX_MS = 5000;

export class NetworkPath {
  /** Virtual time at which the congestion ends. No newly sent frame arrives earlier. */
  cloggedUntil = 0;
  #inFlight = 0;
  #waiting: (() => void)[] | undefined;

  /**
   * Reserves capacity for a frame.
   * @returns false if the path is full.
   */
  enter(capacity: number): boolean {
    if (this.#inFlight >= capacity) return false;
    this.#inFlight += 1;
    return true;
  }

  /** Calls `again` once when capacity may be available. Waiters are called in order. */
  wait(again: () => void): void {
    (this.#waiting ??= []).push(again);
  }

  /** Releases the capacity of a frame that has reached the end of the path. */
  leave(): void {
    this.#inFlight -= 1;
    const taken = this.#inFlight;
    if (this.#waiting === undefined) return;
    // A waiter may have nothing left to send, in which case the next waiter gets the capacity.
    for (let left = this.#waiting.length; left > 0 && this.#inFlight === taken; left -= 1)
      this.#waiting.shift()?.();
  }

  /**
   * Clogs the path. Frames already in flight are not delayed, since they have passed the
   * bottleneck.
   */
  clog(now: number, durationMs: number): void {
    this.cloggedUntil = Math.max(this.cloggedUntil, now + Math.min(durationMs, CLOG_MAX_MS));
  }
}
