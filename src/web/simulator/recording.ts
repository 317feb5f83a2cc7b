/**
 * Records views of the simulation so that rewinding is instant. Memory is bounded by lowering the
 * frame rate as the recording grows.
 */
import type { SessionView } from '../../../sim/browser/view.ts';

const PICTURES_MAX = 6000;
const STEP_MS = 40;

export class Recording {
  #pictures: SessionView[] = [];
  #stepMs = STEP_MS;
  #last: SessionView | undefined;

  /** The latest simulated time reached so far. */
  get endMs(): number {
    return this.#last?.nowMs ?? 0;
  }

  get last(): SessionView | undefined {
    return this.#last;
  }

  add(view: SessionView): void {
    this.#last = view;
    const before = this.#pictures.at(-1);
    if (before !== undefined && view.nowMs < before.nowMs + this.#stepMs) return;
    this.#pictures.push(view);
    if (this.#pictures.length < PICTURES_MAX) return;
    this.#pictures = this.#pictures.filter((_, at) => at % 2 === 0);
    this.#stepMs *= 2;
  }

  /** Returns the latest recorded view at or before `atMs`. */
  at(atMs: number): SessionView | undefined {
    if (atMs >= this.endMs) return this.#last;
    let [low, high] = [0, this.#pictures.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#pictures[middle]!.nowMs <= atMs) low = middle + 1;
      else high = middle;
    }
    return this.#pictures[Math.max(0, low - 1)];
  }

  /**
   * Discards the recorded views after `atMs`. It is called when the user rewinds to that time and
   * applies a new action.
   */
  cut(atMs: number): void {
    this.#pictures = this.#pictures.filter(({ nowMs }) => nowMs <= atMs);
    this.#last = this.#pictures.at(-1);
  }
}
