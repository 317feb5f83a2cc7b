/** Finds out whether log time may be corrected, without visiting a backlog of jobs for every entry. */
import type { CellState } from '../../core/cell/state/state.ts';
import { areAllRunsParked } from '../../core/cell/waits/status.ts';
import type { LogIndex } from '../../core/lib/ids.ts';

/** After a check, the next one waits this long for each live run. */
const REST_MS_PER_RUN = 0.1;

export class ParkedCheck {
  #index: LogIndex | undefined;
  #isParked = false;
  #restUntil = 0;

  /**
   * Whether all runs are known to be parked.
   * @param now The monotonic time in ms.
   */
  holds(state: CellState, now: number): boolean {
    if (state.appliedIndex === this.#index) return this.#isParked;
    if (now < this.#restUntil) return false;
    this.#index = state.appliedIndex;
    this.#isParked = areAllRunsParked(state);
    this.#restUntil = now + Math.floor((state.runs.size - state.finished.size) * REST_MS_PER_RUN);
    return this.#isParked;
  }
}
