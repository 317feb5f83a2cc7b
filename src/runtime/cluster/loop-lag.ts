/**
 * Detects sustained event loop lag. A node that is constantly late is a poor leader, even if each
 * delay is too short to cost it the leadership. See src/runtime/member/DESIGN.md.
 */

/** How long the lag must last before it is reported. */
const LAGGING_MS = 5000;
/** This much time without a late tick ends a period of lag. */
const PAUSE_MS = 1000;

export class LoopLag {
  readonly #limitMs: number;
  #since = 0;
  #lateAt = -Infinity;

  /** @param limitMs The delay above which a tick counts as late. */
  constructor(limitMs: number) {
    this.#limitMs = limitMs;
  }

  /** Records a timer tick. Returns true once for every LAGGING_MS of sustained lag. */
  turn(now: number, lateMs: number): boolean {
    if (lateMs <= this.#limitMs) return false;
    if (now - this.#lateAt > PAUSE_MS) this.#since = now;
    this.#lateAt = now;
    if (now - this.#since < LAGGING_MS) return false;
    this.#since = now;
    return true;
  }
}
