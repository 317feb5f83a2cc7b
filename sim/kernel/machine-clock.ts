/**
 * A machine's two clocks as functions of virtual time. Both drift. The monotonic clock stops while
 * the machine is suspended; the wall clock keeps running and can be set to any value.
 */

/** How a machine's clocks differ from virtual time. */
export interface ClockShape {
  /**
   * Offset of the monotonic clock from virtual time. It keeps the clocks of different processes
   * from matching by accident.
   */
  readonly monotonicOffsetMs: number;
  /** Offset of the wall clock from the simulation's epoch. */
  readonly wallOffsetMs: number;
  /** Clock ms per virtual ms, for both clocks; 1 means no drift. */
  readonly rate: number;
}

export const EXACT_CLOCK: ClockShape = { monotonicOffsetMs: 0, wallOffsetMs: 0, rate: 1 };
/** Simulated wall time starts at 2026-01-01, so that timestamps look realistic. */
export const WALL_EPOCH_MS = Date.UTC(2026, 0, 1);

export class MachineClock {
  /** Total virtual ms that the machine was suspended, as of its last wake-up. */
  sleptMs = 0;
  #rate: number;
  /**
   * Virtual time of the last rate change or wake-up. `#monotonic` and `#wall` hold the clock
   * readings at that time.
   */
  #since = 0;
  #monotonic: number;
  #wall: number;
  #asleepSince: number | undefined;

  constructor({ monotonicOffsetMs, wallOffsetMs, rate }: ClockShape = EXACT_CLOCK) {
    this.#rate = rate;
    this.#monotonic = monotonicOffsetMs;
    this.#wall = WALL_EPOCH_MS + wallOffsetMs;
  }

  get rate(): number {
    return this.#rate;
  }

  get asleep(): boolean {
    return this.#asleepSince !== undefined;
  }

  /**
   * Returns the monotonic clock's reading.
   * @param now Virtual time in ms.
   */
  monotonic(now: number): number {
    return this.#monotonic + ((this.#asleepSince ?? now) - this.#since) * this.#rate;
  }

  wall(now: number): number {
    return this.#wall + (now - this.#since) * this.#rate;
  }

  /** Changes the rate of both clocks without making them jump. */
  setRate(now: number, rate: number): void {
    if (this.#asleepSince !== undefined)
      throw new Error('cannot change the clock rate of a suspended machine');
    this.#rebase(now);
    this.#rate = rate;
  }

  /** Moves the wall clock by `byMs`. */
  jump(byMs: number): void {
    this.#wall += byMs;
  }

  sleep(now: number): void {
    this.#asleepSince ??= now;
  }

  wake(now: number): void {
    if (this.#asleepSince === undefined) return;
    this.#rebase(now);
    this.sleptMs += now - this.#asleepSince;
    this.#asleepSince = undefined;
  }

  #rebase(now: number): void {
    const [monotonic, wall] = [this.monotonic(now), this.wall(now)];
    [this.#monotonic, this.#wall, this.#since] = [monotonic, wall, now];
  }
}
