/**
 * Decides when a node sweeps for the files of deleted runs. A sweep asks the leader about every
 * blob, so the node first checks with one small query whether anything was deleted.
 */
import { attempt, type Flow } from '../flow.ts';
import { SWEEP_EVERY_MS, SWEEPS_PER_REMOVAL } from './limits.ts';

/** Reads a text that changes with each deletion (`removalMark` in `needs.ts`). */
export type ReadRemovalMark = (done: (error: Error | undefined, mark?: string) => void) => void;

export class RemovalWatch {
  readonly #readMark: ReadRemovalMark;
  #mark = '';
  #waitedMs = 0;
  #sweepsLeft = 0;

  constructor(readMark: ReadRemovalMark) {
    this.#readMark = readMark;
  }

  /** Counts one interval of the housekeeper's timer. A full disk causes no additional checks. */
  waited(intervalMs: number): void {
    this.#waitedMs += intervalMs;
  }

  *isSweepDue(): Flow<boolean> {
    if (this.#waitedMs < SWEEP_EVERY_MS) return false;
    this.#waitedMs = 0;
    const mark = yield* attempt<string>(this.#readMark);
    // An older leader does not know the query, so only a sweep can tell.
    if (mark instanceof Error) return true;
    if (mark !== this.#mark) this.#sweepsLeft = SWEEPS_PER_REMOVAL;
    this.#mark = mark;
    return this.#sweepsLeft > 0;
  }

  /** Records that a sweep which was due has succeeded. */
  swept(): void {
    this.#sweepsLeft = Math.max(0, this.#sweepsLeft - 1);
  }

  /** Asks for more sweeps, because files of a deleted run are still in their grace period. */
  sweepAgain(): void {
    this.#sweepsLeft = SWEEPS_PER_REMOVAL;
  }
}
