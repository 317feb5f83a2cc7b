/** The clock port: real time in production, virtual time in the simulator. */
export interface Clock {
  /**
   * Returns fractional monotonic milliseconds, excluding time spent suspended. Values are never
   * compared between nodes.
   */
  now(): number;
  /**
   * Returns wall-clock milliseconds since 1970. This clock can jump at any time, so use it for
   * timestamps and display, never for leases.
   */
  wall(): number;
  /**
   * Returns the cumulative ms that the host has been suspended, during which `now` did not advance.
   * Only differences are meaningful. The value is accurate to one second and unaffected by changes
   * to the wall clock.
   */
  slept(): number;
  /** Calls `callback` once, after at least `delayMs`. */
  setTimer(delayMs: number, callback: () => void): Timer;
  /**
   * Calls `callback` after the current event and before any other event. Used to batch the work
   * that one event causes.
   */
  defer(callback: () => void): void;
  /**
   * Calls `callback` at the end of the current event loop turn, after all `defer` callbacks and
   * before the clock advances. Use it for work that is best done once per turn, such as sending
   * messages.
   */
  settle(callback: () => void): void;
}

export interface Timer {
  /** Cancels the timer. Does nothing if it has already fired. */
  cancel(): void;
}
