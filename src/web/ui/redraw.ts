/**
 * Throttles redraws to at most one per frame, and leaves idle time between them so that the page
 * stays responsive. It uses timers because browsers suspend animation frames in background tabs,
 * whose titles must still update.
 */

const FRAME_MS = 16;
/** The pause after a redraw is this many times as long as the redraw took. */
const REST_SHARE = 2;

export class RedrawScheduler {
  readonly #draw: () => void;
  #state: 'idle' | 'asked' | 'drawing' | 'asked again' = 'idle';
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(draw: () => void) {
    this.#draw = draw;
  }

  /** Schedules one redraw; further calls are coalesced. */
  schedule(): void {
    if (this.#state === 'drawing') this.#state = 'asked again';
    if (this.#state !== 'idle') return;
    this.#state = 'asked';
    this.#timer = setTimeout(() => this.#begin(), FRAME_MS);
  }

  #begin(): void {
    this.#state = 'drawing';
    const began = performance.now();
    this.#draw();
    // Preact renders before the next event loop task, so the time until this timer fires covers the
    // whole redraw.
    this.#timer = setTimeout(() => {
      const rest = Math.max(FRAME_MS, REST_SHARE * (performance.now() - began));
      this.#timer = setTimeout(() => this.#rested(), rest);
    });
  }

  #rested(): void {
    if (this.#state === 'asked again') this.#begin();
    else this.#state = 'idle';
  }

  end(): void {
    clearTimeout(this.#timer);
  }
}
