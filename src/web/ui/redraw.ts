/**
 * Draws what changes all the time as often as it can be seen, and no more often than leaves the page time for whoever uses it.
 * By timers: browsers hold back frames, but not these, while another tab is in front, whose title goes on.
 */

const FRAME_MS = 16;
/** Between two drawings lie so many times as long as one takes. */
const REST_SHARE = 3;

export class Pace {
  readonly #draw: () => void;
  #state: 'idle' | 'asked' | 'drawing' | 'asked again' = 'idle';
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(draw: () => void) {
    this.#draw = draw;
  }

  /** Soon, once for all who ask until then. */
  ask(): void {
    if (this.#state === 'drawing') this.#state = 'asked again';
    if (this.#state !== 'idle') return;
    this.#state = 'asked';
    this.#timer = setTimeout(() => this.#begin(), FRAME_MS);
  }

  #begin(): void {
    this.#state = 'drawing';
    const began = performance.now();
    this.#draw();
    // Components draw themselves before the next task begins.
    this.#timer = setTimeout(() => {
      const rest = REST_SHARE * (performance.now() - began);
      this.#timer = setTimeout(() => this.#rested(), rest);
    });
  }

  #rested(): void {
    const isAsked = this.#state === 'asked again';
    this.#state = 'idle';
    if (isAsked) this.ask();
  }

  end(): void {
    clearTimeout(this.#timer);
  }
}
