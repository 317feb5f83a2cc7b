/**
 * Persists the cell ID on nodes that store no log; members read the ID from their log. Without this
 * file, a restarted node would consider itself new, and would create its own cell if it came up
 * before the network or its peers.
 */
import type { CellId } from '../../core/lib/ids.ts';
import { mutant } from '../../core/lib/mutants.ts';
import type { Disk } from '../../ports/disk.ts';
import type { Contact } from '../../protocol/messages.ts';
import type { NodeContext } from '../context.ts';
import { readSmall, writeSmall } from '../storage/small-file.ts';

export const KNOWN_CELL_FILE = 'works-for';
/**
 * How long to wait before persisting the cell, because a node that just joined may be about to
 * receive the log.
 */
const SETTLED_MS = 5000;
/** A cell with five voters and two standbys gives its log to no further node. */
const FULL_MEMBERS = 7;

export class KnownCell {
  readonly #context: NodeContext;
  /** The cell recorded on disk; undefined until the file has been read. */
  #stored: CellId | '' | undefined;
  #cell: CellId | '' = '';
  #since = 0;
  #writing = false;
  /** The last cell that was seen to need no further member. */
  #full: CellId | '' = '';

  constructor(context: NodeContext) {
    this.#context = context;
  }

  /**
   * Whether this node worked for a cell before it restarted. Call this only while the node is
   * searching for a cell.
   */
  hadCell(): boolean {
    if (mutant(this.#context.init, 'known-cell-forgotten')) return false;
    if (this.#stored === undefined) {
      this.#stored = readKnownCell(this.#context.ports.disk);
      if (this.#stored !== '')
        this.#context.note(
          'info',
          'cell-missed',
          `searching for the cluster that this node belonged to; starting a new one if no node responds within ${this.#context.timing.stalledMs / 1000} s`,
          { cell: this.#stored },
        );
    }
    return this.#stored !== '';
  }

  /** Handles the leader's member list. A node that will get no log records its cell at once. */
  contacts(cell: CellId | '', members: readonly Contact[]): void {
    const { self, init } = this.#context;
    if (this.#full === cell || members.length < FULL_MEMBERS) return;
    if (members.some(({ node }) => node === self) || mutant(init, 'known-cell-late')) return;
    this.#full = this.#cell = cell;
    this.#since = -Infinity;
  }

  /**
   * Saves the cell ID to disk. Call this periodically while the node has a session in the cell but
   * stores no log.
   */
  record(cell: CellId | ''): void {
    const now = this.#context.now();
    if (cell !== this.#cell) {
      this.#cell = cell;
      this.#since = now;
    }
    if (this.#writing || cell === '' || now - this.#since < SETTLED_MS) return;
    this.#stored ??= readKnownCell(this.#context.ports.disk);
    if (this.#stored === cell) return;
    this.#writing = true;
    writeSmall(this.#context.ports.disk, KNOWN_CELL_FILE, cell, true, (error) => {
      this.#writing = false;
      if (error === undefined) this.#stored = cell;
      else this.#since = this.#context.now();
    });
  }
}

/** Returns the cell that the node last worked for without storing its log, or ''. */
export function readKnownCell(disk: Disk): CellId | '' {
  const cell = readSmall(disk, KNOWN_CELL_FILE);
  return typeof cell === 'string' ? (cell as CellId) : '';
}
