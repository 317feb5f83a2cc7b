/**
 * Tracks the merges into this node's cell, and decides when a renewed term must wait for them. A new
 * term makes a merge source send all its runs again. See DESIGN.md.
 */
import { isHeaderKey } from '../../core/cell/merge/chunks.ts';
import type { CellId, NodeId } from '../../core/lib/ids.ts';

/** How long a merge may make no progress before it stops delaying a term. It outlasts a retry. */
const PATIENCE_MS = 60_000;
/** This outlasts the longest pause between two attempts to merge. */
const PATIENCE_MS_MAX = 900_000;
/** A source that has sent nothing for this long is forgotten. */
const FORGET_MS = 2 * PATIENCE_MS_MAX;

interface IncomingMerge {
  readonly sender: NodeId;
  /** No term begins before this time. */
  delaysUntil: number;
  /** It is 0 until a term has restarted this merge. */
  patienceMs: number;
  /** Whether a new term would discard anything. */
  hasBegun: boolean;
  /** Whether the source has been out of sight since the merge last made progress. */
  wasOutOfSight: boolean;
}

export class IncomingMerges {
  readonly #clock: { now(): number };
  readonly #merges = new Map<CellId, IncomingMerge>();

  constructor(clock: { now(): number }) {
    this.#clock = clock;
  }

  /** Records that a chunk with this key, or a slice of it, has been accepted. */
  accepted(source: CellId, sender: NodeId, key: string): void {
    this.#forgetOld();
    const now = this.#clock.now();
    const known = this.#merges.get(source) ?? {
      delaysUntil: now,
      patienceMs: 0,
      wasOutOfSight: false,
    };
    // A header is no progress, because a blocked merge repeats it.
    const progress = isHeaderKey(key)
      ? {}
      : { delaysUntil: now + known.patienceMs, wasOutOfSight: false };
    this.#merges.set(source, { ...known, ...progress, sender, hasBegun: true });
  }

  /** The leader of a merge source opens a session here only after its own cell has closed. */
  sessionOpened(node: NodeId): void {
    for (const [source, { sender }] of this.#merges)
      if (sender === node) this.#merges.delete(source);
  }

  /** Whether a new term must wait. Call this regularly for as long as one is due. */
  delaysTerm(seesOtherCell: boolean): boolean {
    const now = this.#clock.now();
    const merges = [...this.#merges.values()];
    for (const merge of merges) merge.wasOutOfSight ||= !seesOtherCell;
    return merges.some(({ delaysUntil }) => now < delaysUntil);
  }

  /** A merge that an outage has kept from making progress is given twice as long the next time. */
  termRenewed(): void {
    this.#forgetOld();
    for (const merge of this.#merges.values()) {
      if (!merge.hasBegun) continue;
      const patienceMs = merge.wasOutOfSight ? 2 * merge.patienceMs : merge.patienceMs;
      merge.patienceMs = Math.min(Math.max(patienceMs, PATIENCE_MS), PATIENCE_MS_MAX);
      merge.delaysUntil = this.#clock.now() + merge.patienceMs;
      merge.hasBegun = false;
    }
  }

  #forgetOld(): void {
    const oldest = this.#clock.now() - FORGET_MS;
    for (const [source, { delaysUntil }] of this.#merges)
      if (delaysUntil < oldest) this.#merges.delete(source);
  }
}
