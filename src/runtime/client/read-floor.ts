/**
 * Keeps reads monotonic by tracking the highest log index (the floor) that this node has answered a
 * read from. A node may answer from its own replica or through another node, and one may lag behind
 * the other. Without the floor, a client could see a run succeed and then see it running again.
 */
import type { CellId, LogIndex } from '../../core/lib/ids.ts';

export class ReadFloor {
  #cell: CellId | '' = '';
  #index: LogIndex = 0;
  readonly #off: boolean;

  /** @param off Disables the floor. Only tests use this. */
  constructor(off = false) {
    this.#off = off;
  }

  /** Returns the lowest log index from which a read in this cell may be answered. */
  of(cell: CellId | ''): LogIndex {
    return cell === this.#cell && !this.#off ? this.#index : 0;
  }

  /**
   * Records that the state at `index` was returned. The floor of a previous cell is dropped, since
   * that cell is no longer read.
   */
  raise(cell: CellId, index: LogIndex): void {
    this.#index = Math.max(this.of(cell), index);
    this.#cell = cell;
  }
}
