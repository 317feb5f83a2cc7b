/**
 * Tracks linearizable reads. A quorum first confirms a read index, and the read then waits until
 * that index is applied locally.
 */
import type { LogIndex } from '../../core/lib/ids.ts';

/**
 * Receives the read index, or undefined if this node is no longer the leader or cannot confirm that
 * it is.
 */
export type ReadDone = (index: LogIndex | undefined) => void;

interface PendingRead {
  readonly done: ReadDone;
  /** The confirmed read index, while it has not been applied yet. */
  index: LogIndex | undefined;
}

export class PendingReads {
  readonly #reads = new Map<number, PendingRead>();
  #id = 0;

  /** Registers a read, and returns the ID to pass to the Raft core. */
  add(done: ReadDone): number {
    this.#id += 1;
    this.#reads.set(this.#id, { done, index: undefined });
    return this.#id;
  }

  /**
   * Records that a quorum has confirmed a read's index.
   * @param applied The index of the last applied entry.
   */
  confirmed(id: number, index: LogIndex, applied: LogIndex): void {
    const read = this.#reads.get(id);
    if (read === undefined) return;
    read.index = index;
    if (index <= applied) this.#end(id, index);
  }

  applied(applied: LogIndex): void {
    for (const [id, { index }] of this.#reads)
      if (index !== undefined && index <= applied) this.#end(id, index);
  }

  failed(id: number): void {
    this.#end(id, undefined);
  }

  failAll(): void {
    const reads = [...this.#reads.values()];
    this.#reads.clear();
    for (const { done } of reads) done(undefined);
  }

  #end(id: number, index: LogIndex | undefined): void {
    const read = this.#reads.get(id);
    this.#reads.delete(id);
    read?.done(index);
  }
}
