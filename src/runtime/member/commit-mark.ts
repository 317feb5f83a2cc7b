/**
 * Remembers on disk how far the log is committed, which Raft itself forgets at a restart. A node that
 * takes over after a restart keeps the ids of the runs up to that point. Beyond it, the old cell may
 * have given the same id to another run (`renameUncertain` in `core/cell/state/lineage.ts`).
 */
import type { CellId, LogIndex, Term } from '../../core/lib/ids.ts';
import { mutant } from '../../core/lib/mutants.ts';
import type { Raft } from '../../core/raft/raft.ts';
import type { NodeContext } from '../context.ts';
import { readSmall, writeSmall } from '../storage/small-file.ts';

const COMMITTED_FILE = 'committed';
/** The mark is written this long after a run was committed, so that its sync does not delay the run. */
const DELAY_MS = 50;

export class CommitMark {
  readonly #context: NodeContext;
  readonly #cell: CellId;
  readonly #raft: Raft;
  /** The mark found on disk at startup, or 0 if it belongs to another log. */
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
   * Schedules a write of the mark. Call this after a new run or a membership change has been
   * applied.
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
    // A failed write only leaves an older mark behind.
    writeSmall(this.#context.ports.disk, COMMITTED_FILE, mark, true, () => {
      this.#isWriting = false;
      if (this.#isOutdated) this.advance();
    });
  }
}
