/** A periodic task that goes to sleep when it has no more work. */
import type { Clock, Timer } from '../ports/clock.ts';

export class Routine implements Timer {
  readonly #clock: Clock;
  readonly #intervalMs: () => number;
  /** Does one round of work, and returns whether to run again. */
  readonly #work: () => boolean;
  readonly #ended: () => void;
  readonly #fire: () => void;
  #timer: Timer | undefined;
  #cancelled = false;

  constructor(clock: Clock, intervalMs: () => number, work: () => boolean, ended: () => void) {
    this.#clock = clock;
    this.#intervalMs = intervalMs;
    this.#work = work;
    this.#ended = ended;
    this.#fire = (): void => {
      this.#timer = undefined;
      if (this.#work()) this.wake();
    };
  }

  /** Schedules the next round after one interval, unless one is already scheduled. */
  wake(): void {
    if (this.#timer === undefined && !this.#cancelled)
      this.#timer = this.#clock.setTimer(this.#intervalMs(), this.#fire);
  }

  cancel(): void {
    this.#cancelled = true;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#ended();
  }
}
