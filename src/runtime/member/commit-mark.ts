/**
 * Persists the commit index (the commit mark), which Raft itself forgets on restart. A node that
 * takes over after a restart keeps the IDs of the runs up to that index. Later runs get new IDs,
 * because the old cell may have given theirs to other runs (`renameUncertain` in
 * `core/cell/state/lineage.ts`).
 */
import type { CellId, LogIndex, Term } from '../../core/lib/ids.ts';
import { mutant } from '../../core/lib/mutants.ts';
import type { Raft } from '../../core/raft/raft.ts';
import type { NodeContext } from '../context.ts';
import { readSmall, writeSmall } from '../storage/small-file.ts';

const COMMITTED_FILE = 'committed';
/**
 * The delay between committing a run and writing the commit mark, so that the extra disk sync does
 * not slow down the run.
 */
const DELAY_MS = 50;

export class CommitMark {
  readonly #context: NodeContext;
  readonly #cell: CellId;
  readonly #raft: Raft;
  /** The commit index read from disk at startup; 0 if the file belongs to another log. */
  readonly #found: LogIndex;
  #timer: { cancel(): void } | undefined;
  #isOutdated = false;
  #isWriting = false;
  #stopped = false;

  constructor(context: NodeContext, cell: CellId, raft: Raft) {
    this.#context = context;
    this.#cell = cell;
    this.#raft = raft;
    const mark = readSmall(context.ports.disk, COMMITTED_FILE) ?? [];
    const [of, index = 0, term] = mark as [CellId?, LogIndex?, Term?];
    const isValid = of === cell && raft.termAt(index) === term;
    this.#found = isValid && !mutant(context.init, 'commit-mark-ignored') ? index : 0;
  }

  /** The last entry that is known to be committed. */
  get index(): LogIndex {
    return Math.max(this.#found, this.#raft.commitIndex);
  }

  get quiet(): boolean {
    return !this.#isWriting;
  }

  /**
   * Schedules writing the commit index to disk. Call this after a new run or a membership change
   * has been applied.
   */
  advance(): void {
    this.#isOutdated = true;
    if (this.#stopped || this.#isWriting || this.#timer !== undefined) return;
    this.#timer = this.#context.after(DELAY_MS, () => this.#write());
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.cancel();
  }

  #write(): void {
    this.#timer = undefined;
    this.#isOutdated = false;
    this.#isWriting = true;
    const { index } = this;
    const mark = [this.#cell, index, this.#raft.termAt(index) ?? 0];
    // Ignore errors, because a failed write only leaves an older commit index on disk.
    writeSmall(this.#context.ports.disk, COMMITTED_FILE, mark, true, () => {
      this.#isWriting = false;
      if (this.#isOutdated) this.advance();
    });
  }
}
