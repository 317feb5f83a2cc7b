/**
 * Chooses this node's election timeout. A node that is short of CPU reads and answers messages late,
 * so to it a healthy peer looks silent, and an election would only add work. It therefore waits
 * longer, as in Lifeguard's local health awareness. See src/runtime/member/DESIGN.md.
 */
import type { Timing } from '../init.ts';

/** A tick that is this late has waited for the CPU, because no turn does so much work. */
const LATE_MS = 150;
/** Two late ticks within this time show a shortage. A single one may be a pause of the process. */
const SHORTAGE_WINDOW_MS = 5000;
/** A shortage is over after this long without a late tick. */
const CALM_MS = 10_000;

/** Returns the longest election timeout that lets an election end before the workers' leases do. */
export function longestElectionMs(timing: Timing): number {
  return timing.selfFenceMs / 2;
}

export class Patience {
  readonly #timing: Timing;
  #lateAt = -Infinity;
  #isShortOfCpu = false;

  constructor(timing: Timing) {
    this.#timing = timing;
  }

  get isShortOfCpu(): boolean {
    return this.#isShortOfCpu;
  }

  /** The election timeout to use now. */
  get electionMs(): number {
    const { electionMs } = this.#timing;
    return this.#isShortOfCpu ? Math.max(electionMs, longestElectionMs(this.#timing)) : electionMs;
  }

  /** Records a timer tick. */
  turn(now: number, lateMs: number): void {
    const calmMs = now - lateMs - this.#lateAt;
    if (calmMs > CALM_MS) this.#isShortOfCpu = false;
    if (lateMs < LATE_MS) return;
    if (calmMs < SHORTAGE_WINDOW_MS) this.#isShortOfCpu = true;
    this.#lateAt = now;
  }
}
