/**
 * Persists the commit index (the commit mark), which Raft itself forgets on restart. No leader can
 * make a restarted node give up the entries up to that index.
 *
 * A node that takes over after a restart keeps the IDs of the runs up to that index. Later runs get new IDs,
 * because the old cell may have given theirs to other runs (`renameUncertain` in
 * `core/cell/state/lineage/lineage.ts`).
 */
import type { CellId, LogIndex, Term } from '../../core/lib/ids.ts';
import { mutant } from '../../core/lib/mutants.ts';
import type { Raft } from '../../core/raft/raft.ts';
import type { NodeContext } from '../context.ts';
import { encodeSmall, readSmall, writeSmall } from '../storage/small-file.ts';

/**
 * The mark alternates between two files, so that a write that is torn by a power failure leaves the
 * previous mark intact.
 */
export const COMMIT_MARK_FILES = ['committed', 'committed-2'] as const;
/**
 * The delay between committing a run and writing the commit mark, so that the extra disk sync does
 * not slow down the run.
 */
const DELAY_MS = 50;
/**
 * The shortest interval between two marks for other entries. One marked entry is enough to notice a
 * leader that lacks it, and the node then keeps its whole log.
 */
const INTERVAL_MS = 1000;

export class CommitMark {
  readonly #context: NodeContext;
  readonly #cell: CellId;
  readonly #raft: Raft;
  /** The commit index read from disk at startup; 0 if the files belong to another log. */
  readonly #indexAtStartup: LogIndex;
  /** The size of each file that this replica has written, in the order of `COMMIT_MARK_FILES`. */
  readonly #sizes: (number | undefined)[] = [];
  /** The position in `COMMIT_MARK_FILES` of the file that is written next. */
  #next: 0 | 1;
  #timer: { cancel(): void } | undefined;
  /** When the mark should be written next, in monotonic ms; Infinity if it is up to date. */
  #dueAt = Infinity;
  #writtenAt = -Infinity;
  #isWriting = false;
  #stopped = false;

  constructor(context: NodeContext, cell: CellId, raft: Raft) {
    this.#context = context;
    this.#cell = cell;
    this.#raft = raft;
    const [first, second] = [this.#read(COMMIT_MARK_FILES[0]), this.#read(COMMIT_MARK_FILES[1])];
    this.#indexAtStartup = mutant(context.init, 'commit-mark-ignored')
      ? 0
      : Math.max(first, second);
    this.#next = first > second ? 1 : 0;
  }

  /** The last entry that is known to be committed. */
  get index(): LogIndex {
    return Math.max(this.#indexAtStartup, this.#raft.commitIndex);
  }

  get quiet(): boolean {
    return !this.#isWriting;
  }

  /**
   * Schedules writing the commit index to disk. Call this after an entry has been applied.
   * @param isUrgent Whether the entry is a new run or a membership change.
   */
  advance(isUrgent: boolean): void {
    if (!isUrgent && this.#dueAt !== Infinity) return;
    const soon = this.#context.now() + DELAY_MS;
    const dueAt = isUrgent ? soon : Math.max(soon, this.#writtenAt + INTERVAL_MS);
    if (dueAt >= this.#dueAt) return;
    this.#dueAt = dueAt;
    this.#schedule();
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.cancel();
  }

  #schedule(): void {
    if (this.#stopped || this.#isWriting || this.#dueAt === Infinity) return;
    this.#timer?.cancel();
    const delayMs = Math.max(DELAY_MS, this.#dueAt - this.#context.now());
    this.#timer = this.#context.after(delayMs, () => this.#write());
  }

  #read(name: string): LogIndex {
    const mark = readSmall(this.#context.ports.disk, name) ?? [];
    const [cell, index = 0, term] = mark as [CellId?, LogIndex?, Term?];
    return cell === this.#cell && this.#raft.termAt(index) === term ? index : 0;
  }

  #write(): void {
    this.#timer = undefined;
    this.#dueAt = Infinity;
    this.#writtenAt = this.#context.now();
    this.#isWriting = true;
    const { index } = this;
    const mark = [this.#cell, index, this.#raft.termAt(index) ?? 0];
    const { disk } = this.#context.ports;
    const [slot, bytes] = [this.#next, encodeSmall(mark)];
    // An error is not reported, because it only leaves the older mark in the other file.
    const done = (error?: Error): void => {
      this.#isWriting = false;
      this.#sizes[slot] = error === undefined ? bytes.length : undefined;
      if (error === undefined) this.#next = slot === 0 ? 1 : 0;
      this.#schedule();
    };
    // Replacing a file takes eight operations, including two syncs that delay those of the log.
    if (this.#sizes[slot] === bytes.length) disk.store(COMMIT_MARK_FILES[slot], 0, bytes, done);
    else writeSmall(disk, COMMIT_MARK_FILES[slot], mark, true, done);
  }
}
