/**
 * Delays acknowledgements in a cell with one voter and a standby, until the write is on both disks.
 * The gate waits at most one election timeout for the standby. A slower standby counts as lagging
 * and is ignored until it catches up. With three or more voters there is no delay. See
 * src/core/raft/README.md.
 */
import type { LogIndex, MemberId } from '../../core/lib/ids.ts';
import type { Raft } from '../../core/raft/raft.ts';

interface Waiting {
  readonly index: LogIndex;
  readonly since: number;
  readonly release: () => void;
}

export class AckGate {
  readonly #raft: Raft;
  readonly #waitMaxMs: number;
  /** Pending acknowledgements, in index order. */
  #queue: Waiting[] = [];
  /** Standbys that caught up and have not timed out since. */
  readonly #inSync = new Set<MemberId>();

  constructor(raft: Raft, waitMaxMs: number) {
    this.#raft = raft;
    this.#waitMaxMs = waitMaxMs;
  }

  /**
   * Whether this node leads a one-voter cell with standbys, or acknowledgements are still pending.
   */
  get active(): boolean {
    const { config } = this.#raft;
    return (
      this.#queue.length > 0 ||
      (this.#raft.role === 'leader' && config.voters.length === 1 && config.standbys.length > 0)
    );
  }

  /** When the oldest pending acknowledgement times out, in monotonic ms. */
  get dueAt(): number {
    const first = this.#queue[0];
    return first === undefined ? Infinity : first.since + this.#waitMaxMs;
  }

  /** Whether the log has only one up-to-date copy. Used by `status`. */
  get oneCopy(): boolean {
    const { config } = this.#raft;
    return (
      config.voters.length === 1 && !config.standbys.some((member) => this.#inSync.has(member))
    );
  }

  pass(index: LogIndex, now: number, release: () => void): void {
    if (this.#awaited() === undefined) {
      release();
      return;
    }
    this.#queue.push({ index, since: now, release });
    this.check(now);
  }

  check(now: number): void {
    for (const progress of this.#raft.progress()) {
      if (progress.matchIndex >= this.#raft.commitIndex) this.#inSync.add(progress.member);
    }
    const first = this.#queue[0];
    if (first === undefined) return;
    // Compare against `dueAt`, exactly as the timer does. Computing the elapsed time instead could
    // round down, and the timer would then fire in a tight loop.
    if (now >= this.dueAt) this.#dropLate(first.index);
    const upTo = this.#awaited() ?? Infinity;
    let count = 0;
    while (count < this.#queue.length && this.#queue[count]!.index <= upTo) count += 1;
    for (const { release } of this.#queue.splice(0, count)) release();
  }

  clear(): void {
    this.#queue = [];
    this.#inSync.clear();
  }

  /**
   * Returns the highest log index that an up-to-date standby has on disk; undefined if there is no
   * standby to wait for.
   */
  #awaited(): LogIndex | undefined {
    const { config } = this.#raft;
    if (
      this.#raft.role !== 'leader' ||
      config.voters.length !== 1 ||
      config.outgoing.length > 0 ||
      config.standbys.length === 0
    )
      return undefined;
    let best: LogIndex | undefined;
    for (const progress of this.#raft.progress()) {
      if (!config.standbys.includes(progress.member) || !this.#inSync.has(progress.member))
        continue;
      best = Math.max(best ?? 0, progress.matchIndex);
    }
    return best;
  }

  #dropLate(index: LogIndex): void {
    for (const progress of this.#raft.progress()) {
      if (progress.matchIndex < index) this.#inSync.delete(progress.member);
    }
  }
}
