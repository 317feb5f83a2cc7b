/** Decides how many new runs a node may have in flight, from how long their commits take. */

/** With fewer, the fixed cost of each commit would take most of a slow CPU. */
export const WINDOW_MIN = 16;
/** A slow cluster must survive this many from every node, before any commit has been timed. */
export const WINDOW_INITIAL = 32;
export const WINDOW_MAX = 1024;
/** A burst may add this much to the time of a commit, and so to that of a result or a cancel. */
const ADDED_MS = 500;
/** A commit may also have to wait for the one before it, which matters on slow disks and links. */
const QUICKEST_FACTOR = 2;
/** This is below the time after which a request is resent. */
const TARGET_MS_MAX = 1500;

export interface TimedCommit {
  /** The time from sending the request to its reply. */
  readonly tookMs: number;
  /** The size of the window when the request was sent. */
  readonly sizeAtStart: number;
  /** Whether other requests are waiting for a place. */
  readonly isFull: boolean;
  /** The number of runs in the request. */
  readonly runs: number;
}

export class AdmissionWindow {
  #size = WINDOW_INITIAL;
  #quickestMs = Infinity;

  get size(): number {
    return this.#size;
  }

  /**
   * A full window grows by one with each answered run, and so doubles with each commit. It never exceeds
   * the size at which this commit would have taken the target time.
   */
  committed({ tookMs, sizeAtStart, isFull, runs }: TimedCommit): void {
    this.#quickestMs = Math.min(this.#quickestMs, tookMs);
    const targetMs = Math.min(QUICKEST_FACTOR * this.#quickestMs + ADDED_MS, TARGET_MS_MAX);
    const fitting = tookMs > 0 ? Math.floor((sizeAtStart * targetMs) / tookMs) : Infinity;
    const wanted = isFull ? this.#size + runs : this.#size;
    this.#size = Math.max(WINDOW_MIN, Math.min(wanted, fitting, WINDOW_MAX));
  }
}
